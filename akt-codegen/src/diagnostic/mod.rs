//! Collects errors in the user's code and emits them together as `compile_error!` calls.
//!
//! Dropping a collector without calling `finish` panics, so errors cannot be lost.

mod codes;
mod nearest;
mod source;

pub(crate) use codes::Code;
pub use codes::{ALL as CODES, Code as ErrorCode};
pub(crate) use nearest::nearest;
pub(crate) use source::source;

use proc_macro2::{Span, TokenStream, TokenTree};
use quote::{ToTokens, quote, quote_spanned};

/// One error, with its code, location, message and suggested fix.
struct Report {
    code: &'static Code,
    start: Span,
    end: Span,
    message: String,
    help: String,
    /// The `cfg` attributes under which the error applies.
    conditions: TokenStream,
}

/// The errors of one expansion, in the order they were found.
pub(crate) struct Diagnostics {
    reports: Vec<Report>,
    read: bool,
}

impl Diagnostics {
    pub(crate) fn new() -> Self {
        Self {
            reports: Vec::new(),
            read: false,
        }
    }

    /// Reports an error that spans the given tokens, or the attribute if there are none.
    pub(crate) fn report(
        &mut self,
        code: &'static Code,
        span: &dyn ToTokens,
        message: impl Into<String>,
        help: impl Into<String>,
    ) {
        let mut tokens = span.to_token_stream().into_iter();
        let first = tokens.next();
        let start = first.as_ref().map_or_else(Span::call_site, TokenTree::span);
        let end = tokens.last().as_ref().map_or(start, TokenTree::span);
        self.reports.push(Report {
            code,
            start,
            end,
            message: message.into(),
            help: help.into(),
            conditions: TokenStream::new(),
        });
    }

    /// Reports an error at a single span.
    pub(crate) fn report_at(
        &mut self,
        code: &'static Code,
        span: Span,
        message: impl Into<String>,
        help: impl Into<String>,
    ) {
        self.reports.push(Report {
            code,
            start: span,
            end: span,
            message: message.into(),
            help: help.into(),
            conditions: TokenStream::new(),
        });
    }

    /// Returns the number of errors so far.
    pub(crate) fn count(&self) -> usize {
        self.reports.len()
    }

    /// Puts the `cfg` attributes in `conditions` on all errors except the first `before`.
    ///
    /// A macro cannot evaluate `cfg`, so rustc keeps or removes the error along with the item.
    pub(crate) fn only_if(&mut self, before: usize, conditions: &TokenStream) {
        for report in self.reports.iter_mut().skip(before) {
            report.conditions.extend(conditions.clone());
        }
    }

    /// Returns the `compile_error!` calls, or `None` if there are no errors.
    pub(crate) fn finish(mut self) -> Option<TokenStream> {
        self.read = true;
        if self.reports.is_empty() {
            return None;
        }
        Some(self.reports.iter().map(Report::to_compile_error).collect())
    }
}

impl Drop for Diagnostics {
    fn drop(&mut self) {
        assert!(
            self.read || std::thread::panicking(),
            "invariant: `Diagnostics` must be consumed by `finish`"
        );
    }
}

impl Code {
    /// Formats an error message. The text is not indented, because rustc indents continuation
    /// lines.
    pub(crate) fn text(&self, message: &str, help: &str) -> String {
        let anchor = self.id.to_ascii_lowercase();
        format!("{message}\n\nhelp: {help}\nsee:  akt::docs::errors#{anchor}")
    }
}

impl Report {
    /// Gives the first and last tokens the start and end spans, so that rustc underlines the whole
    /// range.
    fn to_compile_error(&self) -> TokenStream {
        let text = proc_macro2::Literal::string(&self.code.text(&self.message, &self.help));
        let path = quote_spanned!(self.start=> ::core::compile_error!);
        let mut body = proc_macro2::Group::new(proc_macro2::Delimiter::Brace, quote!(#text));
        body.set_span(self.end);
        let conditions = &self.conditions;
        quote!(#conditions #path #body)
    }
}
