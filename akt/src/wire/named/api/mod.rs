//! Converts between the named encoding and the JSON of the HTTP API.
//!
//! Both directions follow a [`Shape`], which is computed once from a type's description. So a type
//! always has the same JSON form, whatever its value, and OpenAPI can describe it. `docs/http.md` has
//! the mapping.

mod parse;
mod render;
mod shape;
mod text;

pub(crate) use parse::{InputError, SAFE_INTEGER};
pub(crate) use shape::{Body, Field, Fields, Integer, Shape, Shapes, Variant};
pub(crate) use text::{Json, Object};
