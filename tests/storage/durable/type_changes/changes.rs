//! The changes to a type. To keep the build short, the new release is compiled once: its [`Value`] is
//! described, written and read as the type of the selected change.

use std::sync::atomic::{AtomicUsize, Ordering};

use akt::__private::rkyv;
use akt::prelude::*;
use akt::wire::{NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

/// What a value means, whatever its type.
#[message]
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Facts {
    text: Option<String>,
    extra: Option<String>,
    number: u64,
    mood: String,
}

impl Facts {
    pub fn of_old_release() -> Self {
        Self {
            text: Some("hi".to_owned()),
            extra: None,
            number: 300,
            mood: "Loud".to_owned(),
        }
    }

    pub fn without_text(&self) -> Self {
        Self {
            text: None,
            ..self.clone()
        }
    }

    /// Uses whatever the selected change has added.
    pub fn of_new_release() -> Self {
        let all = Self {
            extra: Some("testers".to_owned()),
            number: u64::MAX,
            mood: "Angry".to_owned(),
            ..Self::of_old_release()
        };
        (selected().known)(all)
    }
}

/// Declares a release of `Post`. Its conversion from `Facts` saturates, and takes the last variant for an
/// unknown one.
macro_rules! post {
    ($name:ident, ($($option:tt)*), $number:ty, [$($mood:ident),*], { $($(#[$attribute:meta])* $field:ident = $fact:ident),* } $(, $required:ident)?) => {
        mod $name {
            use super::*;

            #[message(part, name = "Mood")]
            #[derive(Debug, Clone, Copy)]
            pub enum Mood { $($mood),* }

            #[message(part, name = "Post", $($option)*)]
            pub struct Post {
                $($(#[$attribute])* $field: Option<String>,)*
                $($required: bool,)?
                number: $number,
                mood: Mood,
            }

            impl From<Facts> for Post {
                fn from(facts: Facts) -> Self {
                    let moods = [$(Mood::$mood),*];
                    let mood = moods.iter().find(|it| format!("{it:?}") == facts.mood);
                    Self {
                        $($field: facts.$fact,)*
                        $($required: true,)?
                        number: u128::from(facts.number).try_into().unwrap_or(<$number>::MAX),
                        mood: *mood.or(moods.last()).unwrap(),
                    }
                }
            }

            impl From<Post> for Facts {
                fn from(post: Post) -> Self {
                    let common = Self {
                        text: None,
                        extra: None,
                        number: post.number.to_string().parse().unwrap(),
                        mood: format!("{:?}", post.mood),
                    };
                    Self { $($fact: post.$field,)* ..common }
                }
            }
        }
    };
}

post!(first, (), u32, [Calm, Loud], { text = text });
post!(optional, (), u32, [Calm, Loud], { text = text, only_to = extra });
post!(required, (), u32, [Calm, Loud], { text = text }, is_public);
post!(removed, (), u32, [Calm, Loud], {});
post!(dropped, (drop_fields("text")), u32, [Calm, Loud], {
    only_to = extra
});
post!(renamed, (), u32, [Calm, Loud], {
    #[rename_from = "text"]
    body = text
});
post!(careless, (), u32, [Calm, Loud], { body = text });
post!(more_moods, (), u32, [Angry, Calm, Loud], { text = text });
post!(fewer_moods, (), u32, [Calm], { text = text });
post!(wider, (), i64, [Calm, Loud], { text = text });
post!(narrower, (), u8, [Calm, Loud], { text = text });
post!(
    second,
    (version = 2, from(first::Post)),
    u32,
    [Calm, Loud],
    { body = text }
);
post!(unconverted, (version = 2), u32, [Calm, Loud], {
    text = text
});

impl From<first::Post> for second::Post {
    fn from(post: first::Post) -> Self {
        Facts::from(post).into()
    }
}

/// How a value of one release fits the type of the other.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Fit {
    Whole,
    /// It has a field that the type lacks.
    Surplus,
    /// It also lacks one that the type has.
    Replaced,
    /// It has a field without a default that the type lacks, as after the removal of one.
    RequiredSurplus,
    /// It fails to decode, with this in the error.
    None(&'static str),
}

pub struct Change {
    pub name: &'static str,
    /// An old value in the new type.
    pub forward: Fit,
    pub backward: Fit,
    /// Keeps the facts that the type can hold.
    pub known: fn(Facts) -> Facts,
    describe: fn(&mut SchemaWriter),
    put: fn(Facts, &mut NamedWriter<'_>),
    take: fn(&mut NamedReader<'_>) -> Result<Facts, NamedError>,
}

const fn change<T: Schema + From<Facts> + Into<Facts>>(
    name: &'static str,
    forward: Fit,
    backward: Fit,
) -> Change {
    Change {
        name,
        forward,
        backward,
        known: |facts| T::from(facts).into(),
        describe: T::describe,
        put: |facts, out| T::from(facts).put(out),
        take: |input| T::take(input).map(T::into),
    }
}

pub static UNCHANGED: Change = change::<first::Post>("nothing", Fit::Whole, Fit::Whole);

pub static CHANGES: [Change; 12] = [
    change::<optional::Post>("optional field", Fit::Whole, Fit::Surplus),
    change::<required::Post>(
        "required field",
        Fit::None("is_public"),
        Fit::RequiredSurplus,
    ),
    change::<removed::Post>("removed field", Fit::Surplus, Fit::Whole),
    change::<dropped::Post>("drop_fields", Fit::Whole, Fit::Replaced),
    change::<renamed::Post>("rename_from", Fit::Whole, Fit::Whole),
    change::<careless::Post>("undeclared rename", Fit::Replaced, Fit::Replaced),
    change::<more_moods::Post>("added variant", Fit::Whole, Fit::None("Angry")),
    change::<fewer_moods::Post>("removed variant", Fit::None("Loud"), Fit::Whole),
    change::<wider::Post>("wider integer", Fit::Whole, Fit::None("u32")),
    change::<narrower::Post>("narrower integer", Fit::None("u8"), Fit::Whole),
    change::<second::Post>("version", Fit::Whole, Fit::None("version 2")),
    change::<unconverted::Post>(
        "version without from",
        Fit::None("from("),
        Fit::None("version 2"),
    ),
];

static SELECTED: AtomicUsize = AtomicUsize::new(0);

/// The selection holds for the whole process, so only one test may use it at a time.
pub fn select(index: usize) {
    SELECTED.store(index, Ordering::SeqCst);
}

pub fn selected() -> &'static Change {
    &CHANGES[SELECTED.load(Ordering::SeqCst)]
}

#[derive(Debug, Clone, rkyv::Archive, rkyv::Serialize, rkyv::Deserialize)]
#[rkyv(crate = akt::__private::rkyv)]
pub struct Value<const IS_NEW: bool>(pub Facts);

impl<const IS_NEW: bool> Value<IS_NEW> {
    fn change() -> &'static Change {
        if IS_NEW { selected() } else { &UNCHANGED }
    }
}

impl<const IS_NEW: bool> Schema for Value<IS_NEW> {
    fn describe(schema: &mut SchemaWriter) {
        (Self::change().describe)(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        (Self::change().put)(self.0.clone(), out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        (Self::change().take)(input).map(Self)
    }
}
