//! The `OTEL_*` variables that the OpenTelemetry crates leave to the application.
//!
//! As the specification requires, names of options are case-insensitive, and an empty variable counts
//! as unset. A value that akt cannot obey is an error, unless its signal is turned off.

use std::env;
use std::sync::LazyLock;
use std::time::Duration;

use hyper::Uri;
use opentelemetry::{Key, KeyValue};
use opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::Sampler;

use super::OtlpError;
use crate::base::rng::Rng;
use crate::integration::Tls;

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

    /// Fails if `parse` does not accept the normalized value, which may be secret and is not quoted.
    fn parse<T>(
        self,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, OtlpError> {
        let parsed = parse(&self.normalized());
        parsed.ok_or_else(|| OtlpError(format!("{} must be {expected}", self.name)))
    }
}

/// Fails if `variable` is set to a value that is not valid.
fn require(
    variable: Option<Variable>,
    expected: &str,
    is_valid: impl FnOnce(&str) -> bool,
) -> Result<(), OtlpError> {
    variable.map_or(Ok(()), |variable| {
        variable.parse(expected, |text| is_valid(text).then_some(()))
    })
}

/// Checks a list of `name=value` pairs, of which the SDK would skip a malformed one.
fn require_pairs(variable: Option<Variable>) -> Result<(), OtlpError> {
    require(
        variable,
        "`name=value` pairs, separated by commas",
        |text| {
            let mut pairs = text.split(',').filter(|pair| !pair.trim().is_empty());
            pairs.all(|pair| pair.contains('='))
        },
    )
}

impl Signal {
    fn name(self) -> &'static str {
        match self {
            Self::Metrics => "METRICS",
            Self::Traces => "TRACES",
        }
    }

    /// Returns an exporter setting for this signal, or else the one for all signals.
    fn setting(self, setting: &str) -> Option<Variable> {
        Variable::get(format!("OTEL_EXPORTER_OTLP_{}_{setting}", self.name()))
            .or_else(|| Variable::get(format!("OTEL_EXPORTER_OTLP_{setting}")))
    }

    /// Returns `false` if the signal is turned off. Otherwise, this checks its variables.
    pub(super) fn is_enabled(self) -> Result<bool, OtlpError> {
        if let Some(variable) = Variable::get("OTEL_SDK_DISABLED")
            && variable.parse("true or false", |text| text.parse::<bool>().ok())?
        {
            return Ok(false);
        }
        if self.selects_otlp()? == Some(false) {
            return Ok(false);
        }
        self.check_what_the_sdk_reads()?;
        Ok(true)
    }

    /// Reads the list of exporters, if there is one.
    pub(super) fn selects_otlp(self) -> Result<Option<bool>, OtlpError> {
        let parse = |list: &str| {
            let mut exporters = list.split(',').map(str::trim);
            let is_supported = exporters
                .clone()
                .all(|it| matches!(it, "otlp" | "none" | ""));
            is_supported.then(|| exporters.any(|it| it == "otlp"))
        };
        let exporters = Variable::get(format!("OTEL_{}_EXPORTER", self.name()));
        exporters
            .map(|it| it.parse("otlp or none", parse))
            .transpose()
    }

    /// The SDK would replace an invalid value with its default, even if it is the endpoint.
    fn check_what_the_sdk_reads(self) -> Result<(), OtlpError> {
        let is_http = |url: Uri| matches!(url.scheme_str(), Some("http" | "https"));
        require(
            self.setting("ENDPOINT"),
            "an http:// or https:// URL",
            |text| text.parse().is_ok_and(is_http),
        )?;
        let protocol = "http/protobuf, which collectors usually accept on port 4318";
        require(self.setting("PROTOCOL"), protocol, |text| {
            text == "http/protobuf"
        })?;
        require_pairs(self.setting("HEADERS"))?;
        require_pairs(Variable::get("OTEL_RESOURCE_ATTRIBUTES"))?;

        let numbers: &[&str] = match self {
            Self::Metrics => &["OTEL_METRIC_EXPORT_INTERVAL"],
            Self::Traces => &[
                "OTEL_BSP_SCHEDULE_DELAY",
                "OTEL_BSP_MAX_QUEUE_SIZE",
                "OTEL_BSP_MAX_EXPORT_BATCH_SIZE",
            ],
        };
        numbers.iter().try_for_each(|&name| {
            require(Variable::get(name), "a number", |text| {
                text.parse::<u64>().is_ok()
            })
        })
    }

    pub(super) fn timeout(self) -> Result<Duration, OtlpError> {
        let Some(timeout) = self.setting("TIMEOUT") else {
            return Ok(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT);
        };
        Ok(
            match timeout.parse("a number of milliseconds", |text| text.parse().ok())? {
                0 => LONGEST_TIMEOUT,
                millis => Duration::from_millis(millis).min(LONGEST_TIMEOUT),
            },
        )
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
pub(super) fn sampler() -> Result<Sampler, OtlpError> {
    let parent_based = |root| Sampler::ParentBased(Box::new(root));
    let Some(variable) = Variable::get("OTEL_TRACES_SAMPLER") else {
        return Ok(parent_based(Sampler::AlwaysOn));
    };
    let follows_parent = variable.normalized().starts_with("parentbased_");
    let expected = "always_on, always_off or traceidratio, optionally after parentbased_";
    let root = variable.parse(expected, |name| {
        match name.strip_prefix("parentbased_").unwrap_or(name) {
            "always_on" => Some(Ok(Sampler::AlwaysOn)),
            "always_off" => Some(Ok(Sampler::AlwaysOff)),
            "traceidratio" => Some(sampled_ratio().map(Sampler::TraceIdRatioBased)),
            _ => None,
        }
    })??;
    Ok(if follows_parent {
        parent_based(root)
    } else {
        root
    })
}

fn sampled_ratio() -> Result<f64, OtlpError> {
    let parse = |text: &str| {
        text.parse()
            .ok()
            .filter(|ratio: &f64| (0.0..=1.0).contains(ratio))
    };
    Variable::get("OTEL_TRACES_SAMPLER_ARG").map_or(Ok(1.0), |argument| {
        argument.parse("a number from 0 to 1", parse)
    })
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
