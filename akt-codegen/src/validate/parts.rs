//! Checks that a part has nothing that belongs to the main block.

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::handlers::Handlers;
use crate::model::parts::BlockRole;

pub(crate) fn part(model: &Handlers, diagnostics: &mut Diagnostics) {
    if !matches!(model.role, BlockRole::Part(_)) {
        return;
    }
    for protocol in &model.protocols {
        diagnostics.report(
            &Code::BAD_VALUE,
            protocol,
            format!("a part cannot list the protocol `{}`", source(protocol)),
            "list it on the block that has `parts(…)`; its handlers can stay in this part",
        );
    }
    for index in &model.indexes {
        diagnostics.report(
            &Code::INVALID_INDEX,
            &index.ident,
            "a part cannot have an indexed method",
            "move it to the block that has `parts(…)`",
        );
    }
}
