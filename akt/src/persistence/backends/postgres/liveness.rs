//! The TCP settings with which each end of a connection notices that the other is gone.
//!
//! A host that loses power closes nothing. By default, its peer waits for 15 minutes if it has sent
//! data, and otherwise for two hours. These settings make that 5 s.

use std::time::Duration;

use tokio_postgres::Config;

/// Below `STORE_PROBE_TIMEOUT`, so that a probe gets past a dead host to the URL's next one.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// For the login, if there is no other address to try. A serverless database may be starting.
pub(super) const LAST_CONNECT_TIMEOUT: Duration = Duration::from_secs(8);
const KEEPALIVE_IDLE: Duration = Duration::from_secs(2);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);
const KEEPALIVE_RETRIES: u32 = 3;
const USER_TIMEOUT: Duration = Duration::from_secs(5);

/// The same for the server, except for what the URL's `options`, the role or the database set.
///
/// No other timeout applies while the server waits for the rest of a statement, with its locks held.
pub(super) const SERVER_DEFAULTS: &str = "
    SELECT set_config(name, value, false) FROM (VALUES
        ('tcp_keepalives_idle', '2'), ('tcp_keepalives_interval', '1'),
        ('tcp_keepalives_count', '3'), ('tcp_user_timeout', '5000')
    ) defaults (name, value) JOIN pg_settings USING (name)
    WHERE source NOT IN ('client', 'user', 'database', 'database user')";

/// Sets the parameters that the URL has left out.
pub(super) fn set_client_defaults(config: &mut Config) {
    if config.get_connect_timeout().is_none() {
        config.connect_timeout(CONNECT_TIMEOUT);
    }
    if config.get_tcp_user_timeout().is_none() {
        config.tcp_user_timeout(USER_TIMEOUT);
    }
    if config.get_keepalives_idle() == Config::new().get_keepalives_idle() {
        config.keepalives_idle(KEEPALIVE_IDLE);
    }
    if config.get_keepalives_interval().is_none() {
        config.keepalives_interval(KEEPALIVE_INTERVAL);
    }
    if config.get_keepalives_retries().is_none() {
        config.keepalives_retries(KEEPALIVE_RETRIES);
    }
}
