//! A grain key must have a field and no lifetime parameters.
use akt::prelude::*;

#[derive(GrainKey)]
pub struct Only;

#[derive(GrainKey)]
pub struct Named<'a>(&'a str);

fn main() {}
