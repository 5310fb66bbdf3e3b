use std::collections::{HashMap, HashSet};
use std::marker::PhantomData;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use reqwest::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::caller::Call;
use crate::session::Session;
use crate::{Error, ErrorCode, ErrorKind, Result, lock};

const PER_REQUEST_MAX: usize = 500;
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// The server sends a line at least every 10 seconds.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// The results of a live query. Dropping it ends the subscription.
pub struct LiveQuery<T> {
    id: String,
    results: watch::Receiver<Result<Vec<Value>>>,
    commands: mpsc::UnboundedSender<Command>,
    row: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> LiveQuery<T> {
    pub(crate) fn new(session: &Session, mut request: Value) -> Self {
        let mut connections = lock(&session.caller.live);
        let open = connections.get(&session.namespace).and_then(mpsc::WeakUnboundedSender::upgrade);
        let commands = open.filter(|sender| !sender.is_closed()).unwrap_or_else(|| {
            let (sender, commands) = mpsc::unbounded_channel();
            connections.insert(session.namespace.clone(), sender.downgrade());
            let connection = Connection {
                session: session.clone(),
                commands,
                subscriptions: HashMap::new(),
                unsent: HashSet::new(),
                stream: None,
            };
            tokio::spawn(connection.run());
            sender
        });
        let id = uuid::Uuid::new_v4().to_string();
        let (sender, results) = watch::channel(Ok(Vec::new()));
        request["id"] = json!(id);
        let _ = commands
            .send(Command::Add(id.clone(), Subscription { request, results: sender, lost_since: None }));
        Self { id, results, commands, row: PhantomData }
    }

    /// Waits for the first result, or for a commit that changes it. A slow caller skips to the newest result.
    pub async fn next(&mut self) -> Result<Vec<T>> {
        let has_ended = self.results.changed().await.is_err();
        let latest = self.results.borrow_and_update();
        let rows = latest.as_ref().map_err(Error::clone)?;
        if has_ended {
            return Err(Error::new(ErrorCode::BadRequest, "the client was closed; create a new one"));
        }
        let misfit = |error| {
            Error::new(ErrorCode::InvalidField, format!("a row does not fit the requested type: {error}"))
        };
        rows.iter().map(|row| T::deserialize(row).map_err(misfit)).collect()
    }
}

impl<T> Drop for LiveQuery<T> {
    fn drop(&mut self) {
        let _ = self.commands.send(Command::Remove(std::mem::take(&mut self.id)));
    }
}

pub(crate) enum Command {
    Add(String, Subscription),
    Remove(String),
    Close,
}

pub(crate) struct Subscription {
    request: Value,
    results: watch::Sender<Result<Vec<Value>>>,
    lost_since: Option<Instant>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Event {
    stream: Option<String>,
    id: String,
    token: String,
    parts: Vec<Part>,
    problem: Option<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Part {
    rows: Vec<Value>,
    from: usize,
    count: usize,
}

/// The task that serves all subscriptions of a client to one namespace. They share a stream while there are any.
struct Connection {
    session: Session,
    commands: mpsc::UnboundedReceiver<Command>,
    subscriptions: HashMap<String, Subscription>,
    /// The subscriptions that were added or removed, and of which the server does not know yet.
    unsent: HashSet<String>,
    stream: Option<String>,
}

impl Connection {
    async fn run(mut self) {
        while let Some(command) = self.commands.recv().await {
            self.apply(command);
            while !self.subscriptions.is_empty() {
                if let Err(error) = self.read().await {
                    self.interrupt(&error);
                    sleep(Duration::from_secs(1).mul_f64(fastrand::f64())).await;
                }
                self.apply_waiting();
            }
        }
    }

    fn apply(&mut self, command: Command) {
        match command {
            Command::Add(id, subscription) => {
                self.subscriptions.insert(id.clone(), subscription);
                self.unsent.insert(id);
            }
            Command::Remove(id) => {
                self.subscriptions.remove(&id);
                self.unsent.insert(id);
            }
            Command::Close => self.subscriptions.clear(),
        }
    }

    fn apply_waiting(&mut self) {
        while let Ok(command) = self.commands.try_recv() {
            self.apply(command);
        }
    }

    async fn read(&mut self) -> Result<()> {
        let broken = || Error::new(ErrorCode::ConnectionFailed, "the stream of live queries has ended");
        self.stream = None;
        self.unsent = self.subscriptions.keys().cloned().collect();
        let slot = Arc::default();
        let call =
            Call { stream: Some(Arc::clone(&slot)), ..Call::read(Method::POST, "/live").json(&json!({})) };
        self.session.caller.call(&call, &self.session.namespace).await?;
        let mut response = lock(&slot).take().ok_or_else(broken)?;
        let mut line = Vec::new();
        while !self.subscriptions.is_empty() {
            self.send_changes().await?;
            let next = match select(pin!(self.commands.recv()), pin!(timeout(SILENCE_MAX, response.chunk())))
                .await
            {
                Either::Left((command, _)) => Either::Left(command.unwrap_or(Command::Close)),
                Either::Right((Ok(Ok(Some(chunk))), _)) => Either::Right(chunk),
                Either::Right(_) => return Err(broken()),
            };
            match next {
                Either::Left(command) => self.apply(command),
                Either::Right(chunk) => self.receive(&mut line, &chunk)?,
            }
            self.apply_waiting();
        }
        Ok(())
    }

    fn receive(&mut self, line: &mut Vec<u8>, chunk: &[u8]) -> Result<()> {
        for piece in chunk.split_inclusive(|byte| *byte == b'\n') {
            line.extend_from_slice(piece);
            if !piece.ends_with(b"\n") {
                break;
            }
            if let Some(data) = line.strip_prefix(b"data: ") {
                self.handle(serde_json::from_slice(data).map_err(|_| Error::unexpected_response(200))?)?;
            }
            line.clear();
        }
        Ok(())
    }

    fn handle(&mut self, event: Event) -> Result<()> {
        if event.stream.is_some() {
            self.stream = event.stream;
        } else if let Some(problem) = event.problem {
            let status = u16::deserialize(&problem["status"]).unwrap_or(500);
            let error = Error::of_response(status, problem.to_string().as_bytes());
            // Another node may still reach the data.
            if event.id.is_empty() || (error.is_retryable() && error.kind() != ErrorKind::Exhausted) {
                return Err(error);
            }
            self.fail(&event.id, error);
        } else if let Some(subscription) = self.subscriptions.get_mut(&event.id) {
            subscription.request["after"] = event.token.into();
            subscription.lost_since = None;
            subscription.results.send_modify(|result| {
                let mut rows = Vec::new();
                for part in event.parts {
                    rows.extend(result.iter().flatten().skip(part.from).take(part.count).cloned());
                    rows.extend(part.rows);
                }
                *result = Ok(rows);
            });
        }
        Ok(())
    }

    async fn send_changes(&mut self) -> Result<()> {
        let Some(path) = self.stream.as_ref().map(|id| format!("/live/{id}")) else { return Ok(()) };
        let ids: Vec<String> = self.unsent.drain().collect();
        let mut batches: Vec<&[String]> = ids.chunks(PER_REQUEST_MAX).collect();
        while let Some(batch) = batches.pop() {
            let added: Vec<_> =
                batch.iter().filter_map(|id| Some(&self.subscriptions.get(id)?.request)).collect();
            let removed: Vec<_> = batch.iter().filter(|id| !self.subscriptions.contains_key(*id)).collect();
            let call =
                Call::read(Method::POST, &path).json(&json!({ "subscribe": added, "unsubscribe": removed }));
            let Err(error) = self.session.caller.call(&call, &self.session.namespace).await else { continue };
            let is_refused = error.kind() == ErrorKind::Invalid
                || matches!(error.code(), ErrorCode::BodyTooLarge | ErrorCode::LimitExceeded);
            match batch {
                _ if !is_refused => return Err(error),
                [id] => self.fail(id, error),
                _ => batches.extend(batch.chunks(1)),
            }
        }
        Ok(())
    }

    fn fail(&mut self, id: &str, error: Error) {
        if let Some(subscription) = self.subscriptions.remove(id) {
            let _ = subscription.results.send(Err(error));
        }
    }

    fn interrupt(&mut self, error: &Error) {
        // The next attempt renews an expired credential, or fails before its stream opens.
        let is_lost = matches!(
            error.code(),
            ErrorCode::Unauthenticated | ErrorCode::CursorNotFound | ErrorCode::CursorLost
        );
        let is_transient = error.is_retryable() || (is_lost && self.stream.is_some());
        self.subscriptions.retain(|_, each| {
            let is_kept =
                is_transient && each.lost_since.get_or_insert_with(Instant::now).elapsed() < RETRY_TIMEOUT;
            if !is_kept {
                let _ = each.results.send(Err(error.clone()));
            }
            is_kept
        });
    }
}
