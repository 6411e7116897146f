//! The Prometheus text format, version 0.0.4.

use std::fmt::{self, Display, Formatter, Write};

use crate::telemetry::Family;

pub(super) struct Text<'a>(pub(super) &'a [Family]);

impl Display for Text<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for family in self.0.iter().filter(|family| !family.samples.is_empty()) {
            let name = family.name;
            writeln!(f, "# HELP {name} {}", family.help)?;
            writeln!(f, "# TYPE {name} {}", family.kind.as_str())?;
            for sample in &family.samples {
                let mut labels = String::new();
                for (label, value) in &sample.labels {
                    let comma = if labels.is_empty() { "" } else { "," };
                    write!(labels, "{comma}{label}=\"{}\"", escape(value))?;
                }
                let comma = if labels.is_empty() { "" } else { "," };
                let mut result = Ok(());
                sample.value.flatten(|suffix, bound, value| {
                    result = result.and_then(|()| match bound {
                        Some(le) => {
                            writeln!(f, "{name}{suffix}{{{labels}{comma}le=\"{le}\"}} {value}")
                        }
                        None if labels.is_empty() => writeln!(f, "{name}{suffix} {value}"),
                        None => writeln!(f, "{name}{suffix}{{{labels}}} {value}"),
                    });
                });
                result?;
            }
        }
        Ok(())
    }
}

fn escape(value: &str) -> String {
    let value = value.replace('\\', "\\\\");
    value.replace('"', "\\\"").replace('\n', "\\n")
}
