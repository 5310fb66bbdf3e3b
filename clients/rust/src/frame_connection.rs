use std::collections::HashMap;
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::select;
use reqwest::Upgraded;
use reqwest::header::{CONNECTION, HeaderMap};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, ReadHalf, WriteHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::timeout;

use crate::frames::{self, Frame, Peer};
use crate::transport::{Request, Response, no_response};
use crate::{Error, Result, lock};

/// How long the server may be silent before the client sends a ping. If the server does not respond within
/// the same time, the connection is closed.
const SILENCE: Duration = Duration::from_secs(15);

/// A frame protocol connection to one node, multiplexed across all tasks. Closed on drop.
pub(crate) struct FrameConnection {
    peer: Peer,
    /// Default headers, which apply unless a request overrides them.
    defaults: HeaderMap,
    shared: Arc<Shared>,
    task: AbortHandle,
}

struct Shared {
    outgoing: mpsc::UnboundedSender<Frame>,
    calls: Mutex<Calls>,
    /// Whether the server has declared that it never started the calls that are still waiting.
    is_drained: AtomicBool,
}

#[derive(Default)]
struct Calls {
    waiting: HashMap<u32, oneshot::Sender<Result<Response>>>,
    last: u32,
    is_closed: bool,
}

impl FrameConnection {
    /// Performs the handshake. Returns `None` if it fails.
    pub async fn open(stream: Upgraded, defaults: HeaderMap) -> Option<Self> {
        let (input, output) = tokio::io::split(stream);
        let mut input = BufReader::new(input);
        let peer = frames::decode_hello(Frame::read(&mut input).await.ok()?.body.into())?;
        let (outgoing, queue) = mpsc::unbounded_channel();
        let shared =
            Arc::new(Shared { outgoing, calls: Mutex::default(), is_drained: AtomicBool::new(false) });
        shared.send(frames::hello());
        let reader = Reader(shared.clone());
        let task = tokio::spawn(async move {
            select(pin!(reader.run(input)), pin!(write(output, queue))).await;
        });
        Some(Self { peer, defaults, shared, task: task.abort_handle() })
    }

    pub fn is_open(&self) -> bool {
        !lock(&self.shared.calls).is_closed
    }

    /// Sends a request, or returns `None` if it must use HTTP. Dropping the future cancels the call.
    pub async fn exchange(&self, request: &Request<'_>) -> Option<Result<Response>> {
        let body = frames::encode_request(request, &self.defaults, &self.peer)?;
        let (sender, response) = oneshot::channel();
        let call = self.register(sender)?;
        self.shared.send(Frame { kind: frames::REQUEST, flags: frames::END, call, body });
        let _cancel = CancelOnDrop(&self.shared, call);
        Some(response.await.unwrap_or_else(|_| {
            let sent = !self.shared.is_drained.load(Ordering::Acquire);
            Err(no_response(request.origin, "the connection broke", sent))
        }))
    }

    fn register(&self, sender: oneshot::Sender<Result<Response>>) -> Option<u32> {
        let mut calls = lock(&self.shared.calls);
        let call = calls.last % u32::MAX + 1;
        calls.last = call;
        if calls.is_closed || calls.waiting.len() >= self.peer.calls_max || calls.waiting.contains_key(&call)
        {
            return None;
        }
        calls.waiting.insert(call, sender);
        Some(call)
    }
}

impl Drop for FrameConnection {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Shared {
    fn send(&self, frame: Frame) {
        // If the connection has closed, the reader fails the pending calls.
        let _ = self.outgoing.send(frame);
    }
}

struct CancelOnDrop<'a>(&'a Shared, u32);

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        let Self(shared, call) = *self;
        if lock(&shared.calls).waiting.contains_key(&call) {
            shared.send(Frame::empty(frames::CANCEL, call));
        }
    }
}

/// Batches the queued frames into one write.
async fn write(mut output: WriteHalf<Upgraded>, mut queue: mpsc::UnboundedReceiver<Frame>) -> io::Result<()> {
    let mut frames = Vec::new();
    while queue.recv_many(&mut frames, 16).await > 0 {
        let mut bytes = Vec::new();
        frames.drain(..).for_each(|frame| frame.write(&mut bytes));
        output.write_all(&bytes).await?;
        output.flush().await?;
    }
    Ok(())
}

/// Dispatches responses to the calls that are waiting for them. If the reader is dropped, for example when
/// the runtime shuts down, all of those calls fail.
struct Reader(Arc<Shared>);

impl Reader {
    /// Reads frames until the connection closes or fails.
    async fn run(&self, mut input: BufReader<ReadHalf<Upgraded>>) -> Option<()> {
        // At most one fragmented message is in flight, but other frames may arrive between its fragments.
        let mut long: Option<Frame> = None;
        loop {
            if timeout(SILENCE, input.fill_buf()).await.is_err() {
                self.0.send(Frame::empty(frames::PING, 0));
            }
            let mut frame = timeout(SILENCE, Frame::read(&mut input)).await.ok()?.ok()?;
            let has_more = frame.flags & frames::MORE != 0;
            if frame.kind == frames::CONTINUATION {
                let part = std::mem::replace(&mut frame, long.take()?);
                frame.body.extend(part.body);
            }
            match frame.kind {
                _ if has_more => long = Some(frame),
                frames::PING => self.0.send(Frame::empty(frames::PONG, 0)),
                frames::PONG => {}
                frames::RESPONSE => {
                    self.finish(frame.call, Ok(frames::decode_response(frame.body.into())?))?;
                }
                frames::ERROR => {
                    let error = Error::of_body(serde_json::from_slice(&frame.body).ok()?, 503);
                    self.finish(frame.call, Err(error))?;
                }
                frames::GOODBYE if frame.body.first() == Some(&frames::DRAINED) => {
                    self.0.is_drained.store(true, Ordering::Release);
                    return None;
                }
                // Another GOODBYE frame, or an unexpected frame type.
                _ => return None,
            }
        }
    }

    fn finish(&self, call: u32, outcome: Result<Response>) -> Option<()> {
        let mut calls = lock(&self.0.calls);
        // A server that is shutting down sends `connection: close`, but completes the calls in flight.
        calls.is_closed |= outcome.as_ref().is_ok_and(|response| response.headers.contains_key(CONNECTION));
        // The caller may have cancelled the call.
        let _ = calls.waiting.remove(&call)?.send(outcome);
        Some(())
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        *lock(&self.0.calls) = Calls { is_closed: true, ..Calls::default() };
    }
}
