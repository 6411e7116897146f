//! The `OTEL_*` variables that the OpenTelemetry crates leave to the application.
//!
//! As the specification requires, names of options are case-insensitive, and an invalid value is
//! ignored with a warning.

use std::collections::BTreeSet;
use std::env;
use std::io::Write;
use std::sync::LazyLock;
use std::time::Duration;

use hyper::Uri;
use opentelemetry::{Key, KeyValue};
use opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::Sampler;
use parking_lot::Mutex;
use tracing::dispatcher;
use tracing::subscriber::NoSubscriber;

use super::OtlpError;
use crate::base::rng::Rng;
use crate::integration::Tls;

/// The exporters that the specification defines, and akt lacks.
const OTHER_EXPORTERS: [&str; 5] = ["console", "logging", "otlp/stdout", "prometheus", "zipkin"];

/// Stands for a timeout of 0, which means no limit.
const LONGEST_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, Clone, Copy)]
pub(super) enum Signal {
    Metrics,
    Traces,
}

/// A variable that is set, and not empty.
struct Variable {
    name: String,
    value: String,
}

impl Variable {
    fn get(name: impl Into<String>) -> Option<Self> {
        let name = name.into();
        let value = env::var(&name).ok().filter(|value| !value.is_empty())?;
        Some(Self { name, value })
    }

    /// Returns the value in lower case, without surrounding whitespace.
    fn normalized(&self) -> String {
        self.value.trim().to_ascii_lowercase()
    }

    /// Warns if `parse` does not accept the normalized value.
    fn parse<T>(self, expected: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        let parsed = parse(&self.normalized());
        if parsed.is_none() {
            self.warn_ignored(&self.value, expected);
        }
        parsed
    }

    fn warn_ignored(&self, value: &str, expected: &str) {
        let name = &self.name;
        warn(format!("ignoring {value:?} in {name}; expected {expected}"));
    }
}

/// Logs each message once, although both signals and all systems read the same variables.
fn warn(message: String) {
    static LOGGED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if !LOGGED.lock().insert(message.clone()) {
        return;
    }
    // The settings of the tracing layer are read before its subscriber can be installed.
    if dispatcher::get_default(|current| current.is::<NoSubscriber>()) {
        drop(writeln!(std::io::stderr(), "WARN akt: {message}"));
    } else {
        tracing::warn!("{message}");
    }
}

impl Signal {
    fn name(self) -> &'static str {
        match self {
            Self::Metrics => "METRICS",
            Self::Traces => "TRACES",
        }
    }

    /// Returns an exporter setting for this signal, and then the one for all signals.
    fn settings(self, setting: &str) -> impl Iterator<Item = Variable> {
        let names = [
            format!("OTEL_EXPORTER_OTLP_{}_{setting}", self.name()),
            format!("OTEL_EXPORTER_OTLP_{setting}"),
        ];
        names.into_iter().filter_map(Variable::get)
    }

    fn setting(self, setting: &str) -> Option<Variable> {
        self.settings(setting).next()
    }

    pub(super) fn is_enabled(self) -> bool {
        let is_sdk_disabled = Variable::get("OTEL_SDK_DISABLED")
            .and_then(|variable| variable.parse("true or false", |text| text.parse().ok()));
        is_sdk_disabled != Some(true) && self.selects_otlp() && self.has_valid_endpoint()
    }

    /// Reads the list of exporters. OTLP is the default if it names no known one.
    fn selects_otlp(self) -> bool {
        let Some(exporters) = Variable::get(format!("OTEL_{}_EXPORTER", self.name())) else {
            return true;
        };
        let mut has_otlp = false;
        let mut has_other = false;
        for exporter in exporters.normalized().split(',').map(str::trim) {
            match exporter {
                "otlp" => has_otlp = true,
                "none" => has_other = true,
                "" => {}
                _ => {
                    has_other |= OTHER_EXPORTERS.contains(&exporter);
                    exporters.warn_ignored(exporter, "otlp or none");
                }
            }
        }
        has_otlp || !has_other
    }

    /// An invalid endpoint turns the signal off, because the default one may be the wrong recipient.
    fn has_valid_endpoint(self) -> bool {
        let Some(Variable { name, value }) = self.setting("ENDPOINT") else {
            return true;
        };
        let is_http = |url: Uri| matches!(url.scheme_str(), Some("http" | "https"));
        let is_valid = value.parse().is_ok_and(is_http);
        if !is_valid {
            // The value is not quoted, because it may contain credentials.
            let signal = self.name().to_ascii_lowercase();
            warn(format!(
                "{signal} are not exported, because {name} is not an http:// or https:// URL"
            ));
        }
        is_valid
    }

    /// Warns about settings that have no effect.
    pub(super) fn check_protocol(self) {
        if let Some(protocol) = self.setting("PROTOCOL")
            && protocol.normalized() != "http/protobuf"
        {
            let expected = "http/protobuf, which collectors usually accept on port 4318";
            protocol.warn_ignored(&protocol.value, expected);
        }
    }

    pub(super) fn timeout(self) -> Duration {
        let millis =
            |timeout: Variable| timeout.parse("a number of milliseconds", |text| text.parse().ok());
        match self.settings("TIMEOUT").find_map(millis) {
            Some(0) => LONGEST_TIMEOUT,
            Some(millis) => Duration::from_millis(millis).min(LONGEST_TIMEOUT),
            None => OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT,
        }
    }

    pub(super) fn tls(self) -> Result<Tls, OtlpError> {
        let mut tls = Tls::new();
        if let Some(path) = self.setting("CERTIFICATE") {
            tls = tls.ca_file(path.value);
        }
        match (
            self.setting("CLIENT_CERTIFICATE"),
            self.setting("CLIENT_KEY"),
        ) {
            (Some(chain), Some(key)) => Ok(tls.client_certificate(chain.value, key.value)),
            (None, None) => Ok(tls),
            (Some(only), None) | (None, Some(only)) => Err(OtlpError(format!(
                "{} is set, but a client needs both a certificate and a key",
                only.name
            ))),
        }
    }
}

/// Returns the sampler. The SDK would read only lower case, and otherwise record every trace.
pub(super) fn sampler() -> Sampler {
    let ratio = || {
        let parse = |text: &str| {
            text.parse()
                .ok()
                .filter(|ratio: &f64| (0.0..=1.0).contains(ratio))
        };
        let argument = Variable::get("OTEL_TRACES_SAMPLER_ARG");
        argument.and_then(|argument| argument.parse("a number from 0 to 1", parse))
    };
    let root = |name: &str| match name {
        "always_on" => Some(Sampler::AlwaysOn),
        "always_off" => Some(Sampler::AlwaysOff),
        "traceidratio" => Some(Sampler::TraceIdRatioBased(ratio().unwrap_or(1.0))),
        _ => None,
    };
    let parent_based = |root| Sampler::ParentBased(Box::new(root));
    let parse = |name: &str| match name.strip_prefix("parentbased_") {
        Some(name) => root(name).map(parent_based),
        None => root(name),
    };
    let expected = "always_on, always_off or traceidratio, optionally after parentbased_";
    Variable::get("OTEL_TRACES_SAMPLER")
        .and_then(|sampler| sampler.parse(expected, parse))
        .unwrap_or_else(|| parent_based(Sampler::AlwaysOn))
}

/// Describes the `number`th system of this process. The variables override the defaults.
pub(super) fn resource(service: &str, number: u32) -> Resource {
    static PROCESS: LazyLock<u64> = LazyLock::new(|| Rng::from_os().next_u64());
    let detected = Resource::builder().build();
    let get = |key| detected.get(&Key::from_static_str(key));
    let mut resource = Resource::builder();
    if get("service.name").is_none_or(|name| name.as_str().starts_with("unknown_service")) {
        resource = resource.with_service_name(service.to_owned());
    }
    // Without it, the counters of different nodes would overwrite each other.
    if get("service.instance.id").is_none() {
        let id = format!("{:016x}-{number}", *PROCESS);
        resource = resource.with_attribute(KeyValue::new("service.instance.id", id));
    }
    resource.build()
}
