//! Two users chat behind nginx through a rolling restart and a crash.

use crate::admin::http::{eventually, send};
use crate::rooms::JSON;
use crate::rooms::cluster::Cluster;
use crate::rooms::model::{Completion, Model};
use crate::rooms::user::User;

/// Unlike the page, this keeps listening after an error, so it shows all that the server sends.
const RECORD_SUBSCRIPTIONS: &str = "(() => {
    window.received = '';
    const socket = new WebSocket(`ws://${location.host}/api/socket`);
    const send = (message) => socket.send(JSON.stringify(message));
    socket.onmessage = (event) => window.received += event.data;
    socket.onopen = () => {
        send({ type: 'hello', authorization: 'Bearer bob' });
        send({ type: 'subscribe', id: 1, kind: 'Room', key: 'general', method: 'overview' });
        send({ type: 'subscribe', id: 2, kind: 'Room', key: 'general', method: 'broadcasts/Draft' });
    };
})()";

/// Submits a post whenever the last one is confirmed. `stopPosting` adds one more, and returns all.
const POST_CONTINUOUSLY: &str = "(round) => {
    const sent = [];
    const post = () => {
        sent.push(`${sessionStorage.user} ${round}.${sent.length}`);
        document.querySelector('#text').value = sent.at(-1);
        document.querySelector('#compose').requestSubmit();
        return sent;
    };
    const timer = setInterval(() => document.querySelector('#pending p') || post(), 100);
    window.stopPosting = () => (clearInterval(timer), post());
    post();
}";

struct Chat {
    ada: User,
    bob: User,
    cluster: Cluster,
    model: Model,
    /// What the room must contain.
    posts: Vec<String>,
}

impl Chat {
    fn start() -> Self {
        let model = Model::start();
        let cluster = Cluster::start(model.address());
        Self {
            ada: User::sign_in(cluster.nginx.address, "ada"),
            bob: User::sign_in(cluster.nginx.address, "bob"),
            cluster,
            model,
            posts: Vec::new(),
        }
    }

    #[track_caller]
    fn expect_post(&mut self, text: &str) {
        self.posts.push(text.to_owned());
        self.ada.expect_posts(&self.posts);
        self.bob.expect_posts(&self.posts);
    }

    fn ask(&mut self, question: &str) -> Completion {
        self.ada.ask(question);
        let mut completion = self.model.accept(question);
        self.expect_post(question);
        self.stream(&mut completion);
        completion
    }

    /// Sends tokens until both users see a new one, since a page misses those during a reconnection.
    fn stream(&self, completion: &mut Completion) {
        completion.send("<b>token</b>");
        let text = completion.text.clone();
        for user in [&self.ada, &self.bob] {
            let draft = || {
                completion.send(".");
                user.texts("#draft-text").concat()
            };
            eventually(draft, |draft| draft.starts_with(&text));
        }
    }

    /// Runs `fault` while both users post continuously, and checks that each post appears once.
    fn post_during(&mut self, fault: impl FnOnce(&mut Cluster)) {
        let users = [&self.ada, &self.bob];
        let round = self.posts.len();
        for user in users {
            user.browser
                .eval(&format!("({POST_CONTINUOUSLY})({round})"));
        }
        fault(&mut self.cluster);
        let sent = users.map(|user| {
            let sent = user.browser.eval("window.stopPosting()");
            serde_json::from_value::<Vec<String>>(sent).unwrap()
        });
        let total = round + sent.concat().len();
        let shown = eventually(|| self.ada.history(), |shown| shown.len() >= total);
        assert_eq!(shown.len(), total, "{shown:?}");
        for own in sent {
            let found = shown.iter().filter(|text| own.contains(text));
            assert!(found.eq(&own), "{own:?} differs from {shown:?}");
        }
        self.posts.extend_from_slice(&shown[round..]);
        for user in users {
            user.expect_posts(&self.posts);
        }
    }

    fn rolling_restart(&mut self) {
        let mut remaining = vec![0, 1, 2];
        while !remaining.is_empty() {
            let mut completion = self.ask(&format!("{} nodes to restart", remaining.len()));
            // The node that runs the task goes first.
            let runner = remaining.iter().position(|node| *node == completion.node);
            let node = remaining.remove(runner.unwrap_or(0));
            self.post_during(|cluster| cluster.nodes[node].terminate());
            self.stream(&mut completion);
            self.expect_post(&completion.finish());
            self.post_during(|cluster| cluster.nodes[node].wait_for_exit());

            // The room may move to the node that joins, which must not repeat an answer either.
            let completion = self.ask(&format!("node {node} joins"));
            self.post_during(|cluster| cluster.nodes[node].restart());
            self.expect_post(&completion.finish());
        }
        assert_eq!(self.model.requests(), 6);
        self.ada.browser.expect("#credits", "14 credits");
    }

    fn crash(&mut self) {
        let first = self.ask("crash");
        self.post_during(|cluster| cluster.nodes[first.node].kill());
        let mut second = self.model.accept("crash");
        assert_eq!(second.key, first.key);
        second.send("again");
        self.stream(&mut second);
        self.expect_post(&second.finish());
        assert_eq!(self.model.requests(), 8);
        self.ada.browser.expect("#credits", "13 credits");
        self.ada.browser.expect("li.online", "bob");
        self.bob.browser.expect("li.online", "ada");
    }

    /// Asks as bob without the page, and returns the status of the refusal.
    fn refused_question(&self) -> u16 {
        let key = format!("Idempotency-Key: {}", self.posts.len());
        let headers = ["Authorization: Bearer bob", JSON, key.as_str()];
        let address = self.cluster.nginx.address;
        let ask = || {
            send(
                address,
                "POST /api/rooms/general/ask",
                &headers,
                r#""refused""#,
            )
            .unwrap()
        };
        eventually(ask, |response| response.status < 502).status
    }

    fn stop_and_refund(&mut self) {
        let completion = self.ask("stop");
        self.bob.browser.expect("#draft-text", &completion.text);
        assert_eq!(self.refused_question(), 409);
        self.bob.browser.click("#stop");
        self.expect_post(&format!("{} [stopped]", completion.text));
        completion.expect_disconnect();

        self.ada.ask("stop early");
        let completion = self.model.accept("stop early");
        self.expect_post("stop early");
        self.bob.browser.click("#stop");
        self.expect_post("No answer: it was stopped. The credit was refunded.");
        completion.expect_disconnect();
    }

    fn retry_and_refund(&mut self) {
        let completion = self.ask("fail");
        self.ada.browser.expect("#credits", "11 credits");
        drop(completion);
        self.model.refuse("fail", 429, "Slow down.");
        self.model.refuse("fail", 429, "Still too fast.");
        self.expect_post("No answer: Still too fast. The credit was refunded.");

        drop(self.ask("refuse"));
        self.model.refuse("refuse", 400, "Too long");
        self.expect_post("No answer: Too long. The credit was refunded.");

        let completion = self.ask("filter");
        self.ada.browser.expect("#draft-text", &completion.text);
        // No token follows, so the draft must come with the view.
        self.bob
            .browser
            .open(&format!("http://{}/?late", self.cluster.nginx.address));
        self.bob.browser.expect("#draft-text", &completion.text);
        completion.filter();
        self.expect_post("No answer: the answer was filtered. The credit was refunded.");
        self.ada.browser.expect("#credits", "12 credits");
    }

    fn html_stays_text(&mut self) {
        let html = "<img src=x onerror=alert(1)><script>alert(2)</script>&amp;";
        self.bob.post(html);
        self.expect_post(html);
        assert!(self.ada.texts("#posts p *").is_empty());
    }

    fn remove_member(&mut self) {
        let mut completion = self.ask("remove");
        let bob = &self.bob.browser;
        let count = |text: &str| {
            bob.eval("window.received")
                .to_string()
                .matches(text)
                .count()
        };
        bob.eval(RECORD_SUBSCRIPTIONS);
        eventually(|| count("subscribed"), |count| *count == 2);
        completion.send("public");
        eventually(|| count("public"), |count| *count > 0);

        self.ada
            .browser
            .eval("(window.confirm = () => true) && null");
        self.ada.browser.click("#members button");
        eventually(|| self.ada.texts("#members li").len(), |count| *count == 1);
        completion.send("private");
        self.posts.push(completion.finish());
        self.ada.expect_posts(&self.posts);
        bob.expect("#notice", "You were removed");
        eventually(|| count("urn:akt:forbidden"), |count| *count == 2);
        assert_eq!(count("private"), 0);
        assert_eq!(self.refused_question(), 403);
    }

    /// Reads everything again, with the history in pages.
    fn reload(&self) {
        for user in [&self.ada, &self.bob] {
            user.browser
                .open(&format!("http://{}/?again", self.cluster.nginx.address));
        }
        self.ada.browser.expect("#title", "general");
        assert_eq!(self.ada.texts("#posts p").len(), 30);
        self.ada.expect_posts(&self.posts);
        self.ada.browser.expect("#credits", "11 credits");
        self.bob.browser.expect("#credits", "20 credits");
        self.bob.browser.expect("#notice", "You were removed");
    }
}

#[test]
#[ignore = "needs .ci/services"]
fn chat_survives_a_rolling_restart_and_a_kill() {
    let mut chat = Chat::start();
    chat.rolling_restart();
    chat.crash();
    chat.stop_and_refund();
    chat.retry_and_refund();
    chat.html_stays_text();
    chat.remove_member();
    chat.reload();
    assert_eq!(chat.model.requests(), 17);
    chat.cluster.nodes.clear();
    chat.ada.browser.expect("#connection", "Out of date");
    chat.ada.browser.screenshot("rooms-stale");
    chat.ada.expect_no_errors();
    chat.bob.expect_no_errors();
}
