//! Passes the JSON of a request on to the handler as it was sent.
//!
//! A value with the JSON codec or `via(T = serde)` is encoded by its `Serialize` impl, which may leave out a field
//! that `Deserialize` has read, such as a password. So the handler's node must decode the request's own JSON.

use bytes::Bytes;

use crate::wire::inspect::Composite;
use crate::wire::json::{Field, Fields, Shape, Shapes};
use crate::wire::with_marks_of;

/// The names of a handler's arguments that contain such a value.
pub(super) struct CodedArguments(Vec<String>);

impl CodedArguments {
    /// Finds none for a handler that returns a stream, because only a decoded call passes one by reference.
    pub(super) fn find(shapes: &Shapes, arguments: &Fields, is_stream: bool) -> Self {
        if is_stream {
            return Self(Vec::new());
        }
        let is_coded = |argument: &&Field| {
            let mut is_found = false;
            shapes.walk(vec![&argument.shape], &mut |shape| {
                is_found |= matches!(shape, Shape::Json);
                !is_found
            });
            is_found
        };
        let coded = arguments.0.iter().filter(is_coded);
        Self(coded.map(|argument| argument.name.clone()).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the `encoded` arguments, in which these ones have their values from the parsed `request`.
    pub(super) fn restore(&self, encoded: Bytes, request: &[u8]) -> Bytes {
        if self.is_empty() {
            return encoded;
        }
        let Some((mut list, request)) = Composite::parse(&encoded).zip(Composite::parse(request))
        else {
            return encoded;
        };
        let restore = |argument: &crate::wire::inspect::Field<'_>| {
            let is_coded = self.0.iter().any(|name| name == argument.name());
            let mut sent = request.fields.iter();
            let sent = sent.find(|sent| is_coded && sent.shares_name(argument))?;
            // An older host must still see which fields the call sets.
            Some(with_marks_of(sent.value, argument.value))
        };
        let restored: Vec<_> = list.fields.iter().map(restore).collect();
        for (argument, sent) in list.fields.iter_mut().zip(&restored) {
            argument.value = sent.as_deref().unwrap_or(argument.value);
        }
        list.with_call_notes(&[]).into()
    }
}
