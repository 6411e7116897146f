//! akt casts pointers according to these types' parameters, so no subtyping may change them.
use akt::actor::{ActorRef, Reply, WeakActorRef};
use akt::prelude::Ctx;
use akt::wire::View;

type Subtype = for<'a> fn(&'a str);
type Supertype = fn(&'static str);

fn widen_context(it: &Ctx<Subtype>) -> &Ctx<Supertype> { it }
fn narrow_context(it: &Ctx<Supertype>) -> &Ctx<Subtype> { it }

fn widen_reference(it: ActorRef<Subtype>) -> ActorRef<Supertype> { it }
fn narrow_reference(it: ActorRef<Supertype>) -> ActorRef<Subtype> { it }

fn widen_weak(it: WeakActorRef<Subtype>) -> WeakActorRef<Supertype> { it }
fn narrow_weak(it: WeakActorRef<Supertype>) -> WeakActorRef<Subtype> { it }

fn widen_view(it: View<Subtype>) -> View<Supertype> { it }
fn narrow_view(it: View<Supertype>) -> View<Subtype> { it }

fn widen_reply(it: Reply<Subtype>) -> Reply<Supertype> { it }
fn narrow_reply(it: Reply<Supertype>) -> Reply<Subtype> { it }

fn widen_error(it: Reply<(), Subtype>) -> Reply<(), Supertype> { it }
fn narrow_error(it: Reply<(), Supertype>) -> Reply<(), Subtype> { it }

fn main() {}
