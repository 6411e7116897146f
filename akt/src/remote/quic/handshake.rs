//! Runs the handshake on a new connection, over the control stream that the dialer opens.

use quinn::{Connection, ReadError, RecvStream, SendStream};

use crate::remote::proto::association::Why;
use crate::remote::proto::frame::{Frame, Header, Kind, frame};
use crate::remote::proto::handshake::{Hello, Refusal, RefusalReason};
use crate::remote::proto::reader::{FrameReader, Read};
use crate::remote::quic::endpoint::why_of;

/// Both halves of the control stream.
#[derive(Debug)]
pub(crate) struct Control {
    pub(crate) send: SendStream,
    pub(crate) recv: FrameStream,
    /// The number of protocols announced to the peer.
    pub(crate) told: usize,
}

/// Frames of one stream.
#[derive(Debug)]
pub(crate) struct FrameStream {
    stream: RecvStream,
    reader: FrameReader,
}

/// Why a stream gives no more frames.
#[derive(Debug)]
pub(crate) enum StreamEnd {
    /// The peer closed the stream gracefully.
    Finished,
    /// The connection is gone.
    Lost,
    /// The peer sent an invalid frame.
    Violation(String),
}

impl FrameStream {
    pub(crate) fn new(stream: RecvStream, message_limit: usize) -> Self {
        Self {
            stream,
            reader: FrameReader::new(message_limit),
        }
    }

    /// The next frame, if it has arrived already.
    pub(crate) fn buffered(&mut self) -> Result<Option<Read>, StreamEnd> {
        self.reader
            .next()
            .map_err(|error| StreamEnd::Violation(error.to_string()))
    }

    /// Reads more bytes and returns their count. Cancel safe.
    pub(crate) async fn fill(&mut self) -> Result<usize, StreamEnd> {
        match self.stream.read(self.reader.space()).await {
            Ok(Some(count)) => {
                self.reader.filled(count);
                Ok(count)
            }
            Ok(None) | Err(ReadError::Reset(_)) => Err(StreamEnd::Finished),
            Err(
                ReadError::ConnectionLost(_)
                | ReadError::ClosedStream
                | ReadError::IllegalOrderedRead
                | ReadError::ZeroRttRejected,
            ) => Err(StreamEnd::Lost),
        }
    }

    async fn frame(&mut self) -> Result<Frame, StreamEnd> {
        loop {
            match self.buffered()? {
                Some(Read::Frame(frame)) => return Ok(frame),
                Some(Read::Oversized(header)) => {
                    return Err(StreamEnd::Violation(format!(
                        "unexpected {:?} frame during the handshake",
                        header.kind
                    )));
                }
                None => self.fill().await?,
            };
        }
    }
}

fn ended(connection: &Connection, end: &StreamEnd) -> Why {
    match (end, connection.close_reason()) {
        (StreamEnd::Violation(text), _) => {
            Refusal::new(RefusalReason::Malformed, text.clone()).into()
        }
        (_, Some(error)) => why_of(&error),
        (StreamEnd::Finished | StreamEnd::Lost, None) => {
            Why::from("connection closed during the handshake")
        }
    }
}

/// Sends the hello on an outgoing connection, which may be used after [`confirm`].
pub(crate) async fn introduce(
    connection: &Connection,
    ours: &Hello,
    message_limit: usize,
) -> Result<(Hello, Control), Why> {
    let (mut send, recv) = connection.open_bi().await.map_err(|error| why_of(&error))?;
    let mut recv = FrameStream::new(recv, message_limit);
    let hello = frame(Header::new(Kind::Hello), &[], &ours.encode());
    if send.write_all(&hello).await.is_err() {
        return Err(ended(connection, &StreamEnd::Lost));
    }
    let answer = recv.frame().await.map_err(|end| ended(connection, &end))?;
    match answer.header.kind {
        Kind::Welcome => {
            let theirs = Hello::decode(answer.body())
                .ok_or_else(|| Refusal::new(RefusalReason::Malformed, "malformed Welcome frame"))?;
            ours.judge(&theirs)?;
            let told = ours.protocols.len();
            Ok((theirs, Control { send, recv, told }))
        }
        Kind::Refuse => Err(Refusal::decode(&answer).into()),
        other => Err(Refusal::new(
            RefusalReason::Malformed,
            format!("expected a Welcome frame, found {other:?}"),
        )
        .into()),
    }
}

/// Confirms an outgoing connection.
pub(crate) async fn confirm(control: &mut Control) -> bool {
    control
        .send
        .write_all(&frame(Header::new(Kind::Confirm), &[], &[]))
        .await
        .is_ok()
}

/// Reads the hello on an incoming connection.
pub(crate) async fn hear(
    connection: &Connection,
    message_limit: usize,
) -> Result<(Hello, Control), Why> {
    let (send, recv) = connection
        .accept_bi()
        .await
        .map_err(|error| why_of(&error))?;
    let mut control = Control {
        send,
        recv: FrameStream::new(recv, message_limit),
        told: 0,
    };
    let first = control
        .recv
        .frame()
        .await
        .map_err(|end| ended(connection, &end))?;
    let hello = (first.header.kind == Kind::Hello)
        .then(|| Hello::decode(first.body()))
        .flatten();
    match hello {
        Some(hello) => Ok((hello, control)),
        None => {
            let refusal = Refusal::new(
                RefusalReason::Malformed,
                "the first frame is not a valid Hello",
            );
            refuse(connection, &mut control, &refusal).await;
            Err(refusal.into())
        }
    }
}

/// Sends the welcome. Returns `true` if the dialer confirms.
pub(crate) async fn welcome(control: &mut Control, ours: &Hello) -> bool {
    control.told = ours.protocols.len();
    let welcome = frame(Header::new(Kind::Welcome), &[], &ours.encode());
    control.send.write_all(&welcome).await.is_ok()
        && control
            .recv
            .frame()
            .await
            .is_ok_and(|frame| frame.header.kind == Kind::Confirm)
}

/// Sends a refusal and waits until the dialer has received it.
pub(crate) async fn refuse(connection: &Connection, control: &mut Control, refusal: &Refusal) {
    let told = control.send.write_all(&refusal.encode()).await.is_ok();
    if told && control.send.finish().is_ok() {
        // The peer closes once it has read the reason; closing from here could overtake it.
        connection.closed().await;
    }
}
