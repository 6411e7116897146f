//! A user of the page, with a browser of their own.

use std::net::SocketAddr;

use crate::admin::http::eventually;
use crate::admin::webdriver::Browser;

pub struct User {
    pub browser: Browser,
}

impl User {
    pub fn sign_in(address: SocketAddr, name: &str) -> Self {
        let browser = Browser::start();
        browser.open(&format!("http://{address}/"));
        browser.enter("#user", name);
        browser.expect("#title", "general");
        Self { browser }
    }

    pub fn post(&self, text: &str) {
        self.browser.enter("#text", text);
    }

    pub fn ask(&self, text: &str) {
        self.browser.expect("#ask:enabled", "Ask");
        self.browser
            .eval(&format!("document.querySelector('#text').value = {text:?}"));
        self.browser.click("#ask");
    }

    pub fn texts(&self, selector: &str) -> Vec<String> {
        let script =
            format!("[...document.querySelectorAll({selector:?})].map(p => p.textContent)");
        serde_json::from_value(self.browser.eval(&script)).unwrap()
    }

    /// Returns the posts on the page, and requests older ones if there are any.
    pub fn history(&self) -> Vec<String> {
        self.browser
            .eval("document.querySelector('#older:not([hidden])')?.click()");
        self.texts("#posts p")
    }

    /// Waits until the page shows exactly these posts, and has none left to retry.
    #[track_caller]
    pub fn expect_posts(&self, posts: &[String]) {
        eventually(|| self.texts("#pending p"), Vec::is_empty);
        assert_eq!(self.texts("#notice"), [""]);
        eventually(|| self.history(), |shown| shown == posts);
    }

    #[track_caller]
    pub fn expect_no_errors(&self) {
        let errors = self.browser.errors();
        assert!(errors.is_empty(), "{errors:?}");
    }
}
