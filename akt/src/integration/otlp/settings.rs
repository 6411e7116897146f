//! The `OTEL_*` variables that the OpenTelemetry crates leave to the application.

use std::env;
use std::sync::LazyLock;
use std::time::Duration;

use opentelemetry::{Key, KeyValue};
use opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT;
use opentelemetry_sdk::Resource;

use super::OtlpError;
use crate::base::rng::Rng;
use crate::integration::Tls;

#[derive(Debug, Clone, Copy)]
pub(super) enum Signal {
    Metrics,
    Traces,
}

/// Returns a variable's name and value, unless it is unset or empty.
fn var(name: String) -> Option<(String, String)> {
    let value = env::var(&name).ok().filter(|value| !value.is_empty())?;
    Some((name, value))
}

fn invalid((name, value): (String, String), expected: &str) -> OtlpError {
    OtlpError(format!("{name} is {value:?}; expected {expected}"))
}

impl Signal {
    fn name(self) -> &'static str {
        match self {
            Self::Metrics => "METRICS",
            Self::Traces => "TRACES",
        }
    }

    /// Returns an exporter setting for this signal, or else for all signals.
    fn setting(self, setting: &str) -> Option<(String, String)> {
        var(format!("OTEL_EXPORTER_OTLP_{}_{setting}", self.name()))
            .or_else(|| var(format!("OTEL_EXPORTER_OTLP_{setting}")))
    }

    pub(super) fn is_enabled(self) -> Result<bool, OtlpError> {
        let disabled = var("OTEL_SDK_DISABLED".to_owned());
        if disabled.is_some_and(|(_, value)| value.eq_ignore_ascii_case("true")) {
            return Ok(false);
        }
        match var(format!("OTEL_{}_EXPORTER", self.name())) {
            Some((_, value)) if value == "none" => Ok(false),
            Some(other) if other.1 != "otlp" => Err(invalid(other, "otlp or none")),
            _ => Ok(true),
        }
    }

    /// Rejects settings with which every export would fail.
    pub(super) fn check_transport(self) -> Result<(), OtlpError> {
        if let Some(protocol) = self.setting("PROTOCOL")
            && protocol.1 != "http/protobuf"
        {
            return Err(invalid(protocol, "http/protobuf"));
        }
        match self.setting("ENDPOINT") {
            // The value is not quoted, because it may contain credentials.
            Some((name, url)) if !url.starts_with("http://") && !url.starts_with("https://") => {
                Err(OtlpError(format!(
                    "{name} must start with http:// or https://"
                )))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn timeout(self) -> Result<Duration, OtlpError> {
        let Some(timeout) = self.setting("TIMEOUT") else {
            return Ok(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT);
        };
        let millis = timeout.1.parse().ok().filter(|millis| *millis > 0);
        millis
            .map(Duration::from_millis)
            .ok_or_else(|| invalid(timeout, "a positive number of milliseconds"))
    }

    pub(super) fn tls(self) -> Result<Tls, OtlpError> {
        let mut tls = Tls::new();
        if let Some((_, path)) = self.setting("CERTIFICATE") {
            tls = tls.ca_file(path);
        }
        match (
            self.setting("CLIENT_CERTIFICATE"),
            self.setting("CLIENT_KEY"),
        ) {
            (Some((_, chain)), Some((_, key))) => Ok(tls.client_certificate(chain, key)),
            (None, None) => Ok(tls),
            (Some((name, _)), None) | (None, Some((name, _))) => Err(OtlpError(format!(
                "{name} is set, but a client needs both a certificate and a key"
            ))),
        }
    }
}

/// Rejects sampler settings that the SDK would ignore, recording every trace.
pub(super) fn check_sampler() -> Result<(), OtlpError> {
    let Some(sampler) = var("OTEL_TRACES_SAMPLER".to_owned()) else {
        return Ok(());
    };
    let is_ratio = |text: &str| {
        text.parse()
            .is_ok_and(|ratio: f64| (0.0..=1.0).contains(&ratio))
    };
    match sampler.1.strip_prefix("parentbased_").unwrap_or(&sampler.1) {
        "always_on" | "always_off" => Ok(()),
        "traceidratio" => match var("OTEL_TRACES_SAMPLER_ARG".to_owned()) {
            Some(ratio) if !is_ratio(&ratio.1) => Err(invalid(ratio, "a number from 0 to 1")),
            _ => Ok(()),
        },
        _ => Err(invalid(
            sampler,
            "always_on, always_off or traceidratio, optionally after parentbased_",
        )),
    }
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
