//! Lets a sender learn that an erasure has made its durable send unreadable.
//!
//! A send is encrypted for its recipient, callback included, and can be committed just as that key is
//! destroyed. So a copy of the callback is encrypted for the sender, and appended to the record's name.
//! Every release treats the name as opaque, and the copy is deleted with the send.
//!
//! ```text
//! name, address (generation, sender's kind and key, callback), length of the name (u16), suffix
//! ```

use bytes::Bytes;

use super::cipher::{Cipher, Nonces, Place, is_encrypted};
use super::store::{Encrypted, Reader};
use crate::persistence::StoreError;
use crate::persistence::records::format::RETURN_ADDRESS_SUFFIX;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::{ReplyTo, StoredCall};
use crate::persistence::records::{format, undelivered};
use crate::persistence::store::{EntityId, Record, RecordId, Write, unix_millis};
use crate::wire::inspect::Composite;

/// The limit of [`Record::name`].
const NAME_BYTES: usize = 1049;

struct ReturnAddress {
    /// The record's name without the address.
    name: Bytes,
    /// That of the recipient's key, with which the send was encrypted.
    generation: u32,
    sender: EntityId,
    callback: Bytes,
}

impl ReturnAddress {
    fn parse(name: &Bytes) -> Option<Self> {
        let (rest, length) = name
            .strip_suffix(RETURN_ADDRESS_SUFFIX)?
            .split_last_chunk()?;
        let (base, address) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        let (generation, kind, key, callback): (u32, String, Bytes, Bytes) =
            format::decode(address).ok()?;
        // Other names end with a user's text, which must not pass for an address.
        (RecordKind::Send.matches(base) && is_encrypted(&callback)).then(|| Self {
            name: name.slice_ref(base),
            generation,
            sender: EntityId::new(kind, key),
            callback,
        })
    }
}

/// Returns the name of a send with its return address, if it needs one and that fits.
pub(super) fn addressed(
    send: &Record,
    generation: u32,
    sender: &EntityId,
    cipher: &Cipher,
    nonces: &mut Nonces,
) -> Option<Bytes> {
    let call = RecordKind::Send
        .matches(&send.name)
        .then(|| StoredCall::decode(&send.data))?
        .ok()?;
    if matches!(call.reply_to, ReplyTo::Nobody) {
        return None;
    }
    let mut body = Composite::parse(&call.body)?;
    body.fields.clear();
    let mut without_arguments = StoredCall::new(call.method, body.with_notes(&[]).into());
    without_arguments.reply_to = call.reply_to;
    let callback = cipher.encrypt(
        nonces,
        Place::Record(&send.name),
        &without_arguments.encode().ok()?,
    );
    let address = format::encode(&(
        generation,
        sender.kind.to_string(),
        sender.key.clone(),
        callback,
    ))
    .ok()?;
    let length = u16::try_from(send.name.len()).ok()?.to_be_bytes();
    let name = [&send.name[..], &address, &length, RETURN_ADDRESS_SUFFIX].concat();
    (name.len() <= NAME_BYTES).then(|| name.into())
}

impl Encrypted {
    /// Returns the encrypted notices for the sends that `write` deletes, and that its entity cannot have
    /// read with its key of this generation.
    pub(super) async fn erasure_notices(
        &self,
        write: &Write,
        generation: u32,
    ) -> Result<Vec<Record>, StoreError> {
        let mut notices = Vec::new();
        for name in write.delete.iter().filter(|_| generation > 0) {
            let Some(address) =
                ReturnAddress::parse(name).filter(|address| address.generation < generation)
            else {
                continue;
            };
            let keys = self
                .encryption
                .load(&[address.sender.clone()].into())
                .await
                .map_err(|error| error.unwritten().only_for([write.entity.clone()]))?;
            let callback = Reader::new(&keys, &address.sender)
                .decrypt(Place::Record(&address.name), &address.callback);
            // This fails if the sender has been erased too.
            let Ok(call) = callback.and_then(|callback| StoredCall::decode(&callback)) else {
                continue;
            };
            let deleted = RecordId {
                entity: write.entity.clone(),
                name: address.name,
            };
            let grain = format!("/grain/{}", write.entity.kind);
            let failure = undelivered::failure(grain, unix_millis(self.clock.checked_now()));
            if let Some(mut notice) = undelivered::notice(&deleted, call.reply_to, failure)?
                && let Some(Ok(key)) = keys.get(&notice.entity)
            {
                notice.data = key.cipher().encrypt(
                    &mut Nonces::new()?,
                    Place::Record(&notice.name),
                    &notice.data,
                );
                notices.push(notice);
            }
        }
        Ok(notices)
    }
}
