//! Parses libpq's two forms of connection string: a URL, or `keyword=value` pairs.
//!
//! Errors never quote a value, which may be a password.

use std::collections::BTreeMap;
use std::str::FromStr;

use percent_encoding::percent_decode_str;

use super::error::invalid;
use crate::actor::StoreError;

/// Connection parameters by name. An empty value is the same as none.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Parameters(BTreeMap<String, Vec<u8>>);

impl Parameters {
    pub(super) fn parse(text: &str) -> Result<Self, StoreError> {
        let schemes = ["postgres://", "postgresql://"];
        match schemes.iter().find_map(|scheme| text.strip_prefix(scheme)) {
            Some(rest) => Self::from_url(rest),
            None => Self::from_pairs(text),
        }
    }

    fn from_url(url: &str) -> Result<Self, StoreError> {
        let mut parameters = Self::default();
        let mut rest = url;
        if let Some((credentials, after)) = url.split_once('@')
            && !ends_in_query(credentials)
        {
            let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
            parameters.set("user", decode(user));
            parameters.set("password", decode(password));
            rest = after;
        }
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
        parameters.set("dbname", decode(database));

        let mut hosts = Vec::new();
        let mut ports = Vec::new();
        for entry in authority.split(',').filter(|_| !authority.is_empty()) {
            let (host, port) = split_port(entry)?;
            hosts.push(decode(host));
            ports.push(decode(port));
        }
        let mut last_port = None;
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let no_value = || invalid("a parameter of the URL has no `=`");
            let (name, value) = pair.split_once('=').ok_or_else(no_value)?;
            let value = decode(value);
            // In libpq, a repeated `host`, `hostaddr` or `port` replaces the earlier one. Released
            // versions of akt add to it, and must go on finding the same server.
            match &*percent_decode_str(name).decode_utf8_lossy() {
                "host" => hosts.push(value),
                "port" => {
                    last_port = Some(value.clone());
                    ports.push(value);
                }
                "hostaddr" => parameters.append("hostaddr", &value),
                "ssl" if value == b"true" => parameters.set("sslmode", "require"),
                name => parameters.set_given(name, value)?,
            }
        }
        hosts.retain(|host| !host.is_empty());
        let hosts = hosts.join(&b',');
        let mut ports = ports.join(&b',');
        let count = |list: &[u8]| list.split(|&byte| byte == b',').count();
        if let Some(last_port) = last_port.filter(|_| !hosts.is_empty())
            && count(&ports) != count(&hosts)
        {
            ports = last_port;
        }
        parameters.set("host", hosts);
        parameters.set("port", ports);
        Ok(parameters)
    }

    fn from_pairs(text: &str) -> Result<Self, StoreError> {
        let malformed = || invalid("expected `postgres://…`, or `keyword=value` pairs");
        let mut parameters = Self::default();
        let mut rest = text.trim();
        while !rest.is_empty() {
            let (name, after) = rest.split_once('=').ok_or_else(malformed)?;
            let name = name.trim_end();
            if !name.chars().all(|c| c.is_ascii_lowercase() || c == '_') {
                return Err(malformed());
            }
            let quoted = after.trim_start().strip_prefix('\'');
            let mut chars = quoted.unwrap_or(after.trim_start()).chars();
            let mut value = String::new();
            loop {
                match (chars.next(), quoted) {
                    (None, Some(_)) => return Err(malformed()),
                    (None, None) | (Some('\''), Some(_)) => break,
                    (Some(c), None) if c.is_whitespace() => break,
                    (Some('\\'), _) => value.extend(chars.next()),
                    (Some(c), _) => value.push(c),
                }
            }
            parameters.set_given(name, value.into())?;
            rest = chars.as_str().trim_start();
        }
        Ok(parameters)
    }

    /// Sets a parameter of the connection string, where an unset shell variable leaves an empty value.
    fn set_given(&mut self, name: &str, value: Vec<u8>) -> Result<(), StoreError> {
        // The defaults of these would select other data or weaker checks.
        if value.is_empty() && matches!(name, "schema" | "sslmode" | "sslrootcert") {
            return Err(invalid(format!("`{name}` is empty; set or remove it")));
        }
        self.set(name, value);
        Ok(())
    }

    pub(super) fn set(&mut self, name: &str, value: impl Into<Vec<u8>>) {
        let value = value.into();
        if value.is_empty() {
            self.0.remove(name);
        } else {
            self.0.insert(name.to_owned(), value);
        }
    }

    fn append(&mut self, name: &str, value: &[u8]) {
        match self.0.get_mut(name) {
            Some(list) => list.extend([b",", value].concat()),
            None => self.set(name, value),
        }
    }

    /// Sets a parameter unless it has a value.
    pub(super) fn set_default(&mut self, name: &str, value: impl Into<Vec<u8>>) {
        if !self.0.contains_key(name) {
            self.set(name, value);
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<String> {
        let value = self.0.get(name)?;
        Some(String::from_utf8_lossy(value).into_owned())
    }

    pub(super) fn take(&mut self, name: &str) -> Option<String> {
        let value = self.get(name);
        self.0.remove(name);
        value
    }

    pub(super) fn take_bytes(&mut self, name: &str) -> Option<Vec<u8>> {
        self.0.remove(name)
    }

    /// Takes a value that must parse as a `T`, which `expected` describes.
    pub(super) fn take_parsed<T: FromStr>(
        &mut self,
        name: &str,
        expected: &str,
    ) -> Result<Option<T>, StoreError> {
        let parsed = self.take(name).map(|value| value.trim().parse());
        parsed
            .transpose()
            .map_err(|_| invalid(format!("`{name}` must be {expected}")))
    }

    /// Takes a value that must be one of `choices`.
    pub(super) fn take_choice<T: Copy>(
        &mut self,
        name: &str,
        choices: &[(&str, T)],
    ) -> Result<Option<T>, StoreError> {
        let Some(value) = self.take(name) else {
            return Ok(None);
        };
        match choices.iter().find(|(text, _)| *text == value) {
            Some(&(_, choice)) => Ok(Some(choice)),
            None => {
                let texts: Vec<_> = choices.iter().map(|(text, _)| *text).collect();
                let texts = texts.join(", ");
                Err(invalid(format!("`{name}` must be one of: {texts}")))
            }
        }
    }

    /// Fails if a parameter was not taken.
    pub(super) fn finish(self) -> Result<(), StoreError> {
        match self.0.into_keys().next() {
            Some(name) => Err(invalid(format!(
                "the connection parameter `{name}` is not supported"
            ))),
            None => Ok(()),
        }
    }
}

fn decode(text: &str) -> Vec<u8> {
    percent_decode_str(text).collect()
}

/// Returns `true` if the start of a URL ends inside a parameter's value, where `@` has no meaning.
fn ends_in_query(start: &str) -> bool {
    let query = start
        .split_once('/')
        .and_then(|(_, path)| path.split_once('?'));
    query.is_some_and(|(_, query)| query.contains('='))
}

fn split_port(entry: &str) -> Result<(&str, &str), StoreError> {
    let Some(bracketed) = entry.strip_prefix('[') else {
        return Ok(entry.split_once(':').unwrap_or((entry, "")));
    };
    let without_port = || Some((bracketed.strip_suffix(']')?, ""));
    let split = bracketed.split_once("]:").or_else(without_port);
    split.ok_or_else(|| {
        invalid("an IPv6 address in the URL must be `[ADDRESS]` or `[ADDRESS]:PORT`")
    })
}
