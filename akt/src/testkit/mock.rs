//! Mocks, which replace any actor type or protocol and forward its messages to the test.

use std::any::Any;
use std::convert::Infallible;
use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::actor::{
    Actor, ActorPath, ActorRef, ActorSpec, Call, Ctx, Facet, MailboxKind, NoStates, Protocol,
    Reply, Slot, Step, TypedRef, WireProtocol, decode_inbound,
};
use crate::testkit::inbox::Inbox;
use crate::testkit::kit::TestKit;

/// Accesses the reply handle of a message.
type Place<P, T, E> = fn(&mut P) -> Option<&mut Reply<T, E>>;

/// A stub that replies to a message automatically.
type Answerer<P> = Box<dyn FnMut(P) + Send>;

/// A method name and its stub.
type Answered<P> = (&'static str, Arc<Mutex<Answerer<P>>>);

struct Shared<P> {
    inbox: Inbox<P>,
    answers: Mutex<Vec<Answered<P>>>,
}

/// A mock actor that accepts the messages of `A` and forwards them to the test. Created by
/// [`TestKit::mock`]. Cheap to clone.
///
/// `A` is an actor type, or a protocol such as `dyn Ledger`, which needs no implementation.
///
/// Specify an expected method by calling it on the actor's reference. That call selects the method
/// and its reply type; its arguments are ignored. Read the arguments of the received message by
/// name.
///
/// ```
/// use akt::prelude::*;
/// use akt::testkit;
///
/// #[actor]
/// struct Account(u64);
///
/// #[handlers]
/// impl Account {
///     #[handler]
///     pub fn deposit(&mut self, amount: u64) -> u64 {
///         self.0 += amount;
///         self.0
///     }
/// }
///
/// testkit::run(async |kit| {
///     let (account, mock) = kit.mock::<Account>();
///     let reply = account.deposit(5).into_future(); // what is tested asks
///     let call = mock.expect(|account| account.deposit(0)).await;
///     assert_eq!(call.argument::<u64>("amount"), &5);
///     call.reply(12);
///     assert_eq!(reply.await, Ok(12));
///
///     mock.reply_with(|account| account.deposit(0), |_| Ok(1)); // from now on
///     assert_eq!(account.deposit(100).await, Ok(1));
/// });
/// ```
pub struct Mock<A: Facet + ?Sized> {
    reference: A::Ref,
    path: ActorPath,
    shared: Arc<Shared<A::Protocol>>,
    kit: TestKit,
    expect_timeout: Duration,
}

impl TestKit {
    /// Spawns a mock and returns it along with a reference of `A`'s own reference type. No `A` is
    /// constructed.
    ///
    /// # Panics
    /// Panics if the system is shutting down.
    #[must_use]
    pub fn mock<A>(&self) -> (A::Ref, Mock<A>)
    where
        A: Facet<Protocol: Send> + ?Sized,
    {
        self.start_mock(None)
    }

    /// Like [`mock`](Self::mock), but names the mock so that `system.find::<A>(name)` finds it.
    ///
    /// # Panics
    /// Panics if the name is taken or invalid, or the system is shutting down.
    #[must_use]
    pub fn mock_named<A>(&self, name: &str) -> (A::Ref, Mock<A>)
    where
        A: Facet<Protocol: Send> + ?Sized,
    {
        self.start_mock(Some(name))
    }

    #[allow(clippy::panic, reason = "this is how a test fails")]
    fn start_mock<A>(&self, name: Option<&str>) -> (A::Ref, Mock<A>)
    where
        A: Facet<Protocol: Send> + ?Sized,
    {
        let label = format!("the mock {}", name.unwrap_or(A::Protocol::NAME));
        let shared = Arc::new(Shared {
            inbox: Inbox::new(label, |message: &A::Protocol| message.method().to_owned()),
            answers: Mutex::default(),
        });
        let spawn = self.spawn(MockActor(Arc::clone(&shared)));
        let started = match name {
            Some(name) => spawn.name(name).start(),
            None => spawn.start(),
        };
        let MockRef(actor) = match started {
            Ok(reference) => reference,
            Err(error) => panic!("the mock could not be spawned: {error}"),
        };
        let path = actor.path();
        let reference = A::reference(actor);
        let mock = Mock {
            reference: reference.clone(),
            path,
            shared,
            kit: self.clone(),
            expect_timeout: self.expect_timeout(),
        };
        (reference, mock)
    }
}

impl<A: Facet + ?Sized> Mock<A> {
    /// Returns an actor reference to this mock.
    #[must_use]
    pub fn reference(&self) -> A::Ref {
        self.reference.clone()
    }

    /// Returns a handle to the same mock whose expectations time out after `limit`.
    #[must_use]
    pub fn within(&self, limit: Duration) -> Self {
        Self {
            expect_timeout: limit,
            ..self.clone()
        }
    }

    /// Asserts that the next message calls the same method as `pattern`, and returns it.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect<T: Send + 'static, E: Send + 'static>(
        &self,
        pattern: impl FnOnce(&A::Ref) -> Call<'_, A::Protocol, T, E>,
    ) -> impl Future<Output = Expected<A::Protocol, T, E>> {
        let at = Location::caller();
        let (_, message, place) = pattern(&self.reference).into_all();
        let method = message.method();
        async move {
            let message = self.next_that(at, method).await;
            Expected { message, place }
        }
    }

    /// Asserts that the next message calls the method named `method`, and returns it.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect_method(&self, method: &str) -> impl Future<Output = MockCall<A::Protocol>> {
        let at = Location::caller();
        let method = method.to_owned();
        async move {
            MockCall {
                message: self.next_that(at, &method).await,
            }
        }
    }

    /// Asserts that no message is pending and that none arrives within `duration`.
    ///
    /// # Panics
    /// Panics if a message is received.
    #[track_caller]
    pub fn expect_none_within(&self, duration: Duration) -> impl Future<Output = ()> {
        let at = Location::caller();
        async move {
            let inbox = &self.shared.inbox;
            let mut next = inbox.next(duration).await;
            if next.is_none() {
                self.kit.settle().await;
                next = inbox.next(Duration::ZERO).await;
            }
            if let Some(message) = next {
                let expected = format!("no message within {duration:?}");
                inbox.fail(at, &expected, message.method());
            }
        }
    }

    /// Stubs the method that `pattern` calls, replying to all further calls with the result of
    /// `answer`.
    ///
    /// Stubbed calls are not visible to expectations. A later stub for the same method replaces
    /// this one. If `answer` panics, the mock actor fails and stops.
    pub fn reply_with<T: Send + 'static, E: Send + 'static>(
        &self,
        pattern: impl FnOnce(&A::Ref) -> Call<'_, A::Protocol, T, E>,
        answer: impl FnMut(Arguments<'_>) -> Result<T, E> + Send + 'static,
    ) {
        let (_, message, place) = pattern(&self.reference).into_all();
        let method = message.method();
        let mut answer = answer;
        let answerer = move |message| {
            let mut message = message;
            let result = answer(Arguments::of(&message));
            take_reply(&mut message, place).send(result);
        };
        let mut answers = self.shared.answers.lock();
        answers.retain(|(known, _)| *known != method);
        answers.push((method, Arc::new(Mutex::new(Box::new(answerer)))));
    }

    /// Drains the unread messages and returns their method names. Any asks among them fail with
    /// `NoReply`.
    #[must_use]
    pub fn received(&self) -> Vec<&'static str> {
        let all = self.shared.inbox.take_all();
        all.iter().map(Protocol::method).collect()
    }

    async fn next_that(&self, at: &Location<'_>, method: &str) -> A::Protocol {
        let inbox = &self.shared.inbox;
        let expected = || format!("a call of `{method}`");
        match inbox.next(self.expect_timeout).await {
            Some(message) if message.method() == method => message,
            Some(message) => inbox.fail(at, &expected(), &inbox.describe(&message)),
            None => {
                let nothing = Inbox::<A::Protocol>::nothing(self.expect_timeout);
                inbox.fail(at, &expected(), &nothing)
            }
        }
    }
}

impl<A: Facet + ?Sized> Clone for Mock<A> {
    fn clone(&self) -> Self {
        Self {
            reference: self.reference.clone(),
            path: self.path.clone(),
            shared: Arc::clone(&self.shared),
            kit: self.kit.clone(),
            expect_timeout: self.expect_timeout,
        }
    }
}

impl<A: Facet + ?Sized> fmt::Debug for Mock<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mock")
            .field("path", &self.path)
            .field("unread", &self.shared.inbox.len())
            .finish_non_exhaustive()
    }
}

fn take_reply<P, T, E>(message: &mut P, place: Place<P, T, E>) -> Reply<T, E> {
    match place(message) {
        Some(reply) => std::mem::replace(reply, Reply::none()),
        None => Reply::none(),
    }
}

/// The argument `name` of a message, which must be a `V`.
#[allow(clippy::panic, reason = "this is how a test fails")]
fn typed<'a, V: Any>(method: &str, name: &str, found: Option<&'a dyn Any>) -> &'a V {
    let wanted = std::any::type_name::<V>();
    match found.map(|argument| argument.downcast_ref()) {
        Some(Some(argument)) => argument,
        Some(None) => panic!("the argument `{name}` of `{method}` is not of type `{wanted}`"),
        None => panic!("`{method}` has no argument `{name}`"),
    }
}

/// A message received by a mock, with a typed reply handle. Returned by [`Mock::expect`].
///
/// Dropping it without replying fails the ask with `NoReply`.
#[must_use = "call `reply` or `fail` to complete the ask"]
pub struct Expected<P, T, E> {
    message: P,
    place: Place<P, T, E>,
}

impl<P: Protocol, T, E> Expected<P, T, E> {
    /// Returns the argument `name`. `V` is the type of the handler's parameter.
    ///
    /// # Panics
    /// Panics if the method has no argument with this name and type.
    #[must_use]
    pub fn argument<V: Any>(&self, name: &str) -> &V {
        typed(self.message.method(), name, self.message.argument(name))
    }

    /// Returns `true` if the message was sent as an ask rather than a tell.
    #[must_use]
    pub fn is_ask(&mut self) -> bool {
        (self.place)(&mut self.message).is_some_and(|reply| reply.is_some())
    }

    /// Replies with a value. The reply to a tell is discarded.
    pub fn reply(mut self, value: T) {
        take_reply(&mut self.message, self.place).send(Ok(value));
    }

    /// Replies with an error of the handler's error type.
    pub fn fail(mut self, error: E) {
        take_reply(&mut self.message, self.place).send(Err(error));
    }
}

impl<P: Protocol, T, E> fmt::Debug for Expected<P, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Expected")
            .field(&self.message.method())
            .finish()
    }
}

/// Finds an argument by its name.
type Getter<'a> = Box<dyn Fn(&str) -> Option<&'a dyn Any> + 'a>;

/// The arguments of a call to a stubbed method.
pub struct Arguments<'a> {
    method: &'static str,
    get: Getter<'a>,
}

impl<'a> Arguments<'a> {
    fn of<P: Protocol>(message: &'a P) -> Self {
        Self {
            method: message.method(),
            get: Box::new(|name| message.argument(name)),
        }
    }

    /// Returns the argument `name`. `V` is the type of the handler's parameter.
    ///
    /// # Panics
    /// Panics if the method has no argument with this name and type.
    #[must_use]
    pub fn get<V: Any>(&self, name: &str) -> &'a V {
        typed(self.method, name, (self.get)(name))
    }
}

impl fmt::Debug for Arguments<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Arguments").field(&self.method).finish()
    }
}

/// A message received by a mock. Returned by [`Mock::expect_method`].
#[must_use = "dropping the call fails a pending ask"]
pub struct MockCall<P> {
    message: P,
}

impl<P: Protocol> MockCall<P> {
    /// Returns the name of the called method.
    #[must_use]
    pub fn method(&self) -> &'static str {
        self.message.method()
    }

    /// Returns the argument `name`. `V` is the type of the handler's parameter.
    ///
    /// # Panics
    /// Panics if the method has no argument with this name and type.
    #[must_use]
    pub fn argument<V: Any>(&self, name: &str) -> &V {
        typed(self.message.method(), name, self.message.argument(name))
    }

    /// Returns the message, including its arguments and reply handle.
    #[must_use]
    pub fn into_message(self) -> P {
        self.message
    }
}

impl<P: Protocol> fmt::Debug for MockCall<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MockCall").field(&self.method()).finish()
    }
}

/// The reference of a [`MockActor`].
struct MockRef<P>(ActorRef<P>);

impl<P> Clone for MockRef<P> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<P: Protocol> TypedRef for MockRef<P> {
    type Protocol = P;

    fn from_actor_ref(actor: ActorRef<P>) -> Self {
        Self(actor)
    }

    fn as_actor_ref(&self) -> &ActorRef<P> {
        &self.0
    }
}

/// The actor behind a mock. It accepts the mocked protocol, so lookups by that protocol find it.
struct MockActor<P>(Arc<Shared<P>>);

impl<P: WireProtocol> ActorSpec for MockActor<P> {
    type Remoting = P::Remoting;
    type Fault = Infallible;
    type State = NoStates;
    const NAME: &'static str = P::NAME;
    const MAILBOX: MailboxKind = MailboxKind::Unbounded;
}

impl<P: WireProtocol + Send> Actor for MockActor<P> {
    type Protocol = P;
    type Ref = MockRef<P>;
    const TAKES_ALL: bool = true;

    fn dispatch<'a>(&'a mut self, message: P, ctx: &'a mut Ctx<Self>, slot: Slot<'a>) -> Step<'a> {
        if message.signal().is_some() {
            return slot.done();
        }
        let message = match message.into_inbound() {
            Ok(call) => match decode_inbound(*call, ctx) {
                Some(message) => message,
                None => return slot.done(),
            },
            Err(message) => message,
        };
        let method = message.method();
        let known = {
            let answers = self.0.answers.lock();
            let known = answers.iter().find(|(known, _)| *known == method);
            known.map(|(_, answer)| Arc::clone(answer))
        };
        // Call the stub outside the lock, because it may register other stubs.
        match known {
            Some(answer) => (*answer.lock())(message),
            None => self.0.inbox.push(message),
        }
        slot.done()
    }
}
