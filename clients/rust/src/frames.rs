//! Encodes and decodes the frame protocol. See `docs/internals/frames.md`.

use std::io;

use bytes::{Buf, BufMut, Bytes};
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use tokio::io::{AsyncRead, AsyncReadExt};

use crate::transport::{Request, Response};

pub const PROTOCOL: &str = "themis-frames";
const HELLO: u8 = 0x01;
pub const GOODBYE: u8 = 0x02;
pub const PING: u8 = 0x03;
pub const PONG: u8 = 0x04;
pub const CONTINUATION: u8 = 0x05;
pub const REQUEST: u8 = 0x11;
pub const CANCEL: u8 = 0x13;
pub const RESPONSE: u8 = 0x20;
pub const ERROR: u8 = 0x22;
pub const END: u8 = 0x01;
pub const MORE: u8 = 0x02;
/// The reason of a goodbye after which calls without a response were never started.
pub const DRAINED: u8 = 10;

const BODY_BYTES_MAX: u32 = 1 << 20;
const MAGIC: &[u8] = b"ThemisDB";
const METHODS: [&str; 6] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"];
const HEADER_NAMES: [&str; 16] = [
    "accept",
    "authorization",
    "content-type",
    "idempotency-key",
    "if-match",
    "if-none-match",
    "x-request-id",
    "x-request-timeout",
    "x-themis-consistency",
    "x-themis-leader",
    "x-themis-namespace",
    "x-themis-commit-token",
    "x-themis-transaction",
    "etag",
    "location",
    "retry-after",
];

pub struct Frame {
    pub kind: u8,
    pub flags: u8,
    pub call: u32,
    pub body: Vec<u8>,
}

impl Frame {
    pub fn empty(kind: u8, call: u32) -> Self {
        Self { kind, flags: 0, call, body: Vec::new() }
    }

    pub async fn read(input: &mut (impl AsyncRead + Unpin)) -> io::Result<Self> {
        let length = input.read_u32().await?.wrapping_sub(6);
        if length > BODY_BYTES_MAX {
            return Err(io::Error::other("a frame is longer than agreed"));
        }
        let (kind, flags, call) = (input.read_u8().await?, input.read_u8().await?, input.read_u32().await?);
        let mut body = vec![0; length as usize];
        input.read_exact(&mut body).await?;
        Ok(Self { kind, flags, call, body })
    }

    pub fn write(&self, out: &mut Vec<u8>) {
        out.put_uint(6 + self.body.len() as u64, 4);
        out.put_slice(&[self.kind, self.flags]);
        out.put_u32(self.call);
        out.put_slice(&self.body);
    }
}

/// The server's handshake parameters.
pub struct Peer {
    body_bytes_max: usize,
    pub calls_max: usize,
    /// The ID of the `request` operation.
    operation: u16,
}

pub fn hello() -> Frame {
    let mut body = MAGIC.to_vec();
    // The fields of the hello message: the lowest and highest protocol version, the node ID, and the limits
    // for frame size, message size, flow-control window and concurrent calls.
    body.put_u16(1);
    body.put_u16(1);
    body.put_u64(0);
    for limit in [BODY_BYTES_MAX, u32::MAX >> 1, BODY_BYTES_MAX, 1] {
        body.put_u32(limit);
    }
    for name in [PROTOCOL, "client"] {
        body.put_uint(name.len() as u64, 1);
        body.put_slice(name.as_bytes());
    }
    body.put_u16(0);
    Frame { body, ..Frame::empty(HELLO, 0) }
}

/// Decodes the server's handshake. Returns `None` if the protocol version is incompatible.
pub fn decode_hello(mut input: Bytes) -> Option<Peer> {
    let fixed = take(&mut input, 36)?;
    if !fixed.starts_with(MAGIC) || fixed.slice(8..).get_u16() > 1 {
        return None;
    }
    let limit_at = |offset: usize| fixed.slice(offset..).get_u32() as usize;
    let (_cluster, _role) = (text(&mut input, 1)?, text(&mut input, 1)?);
    for operation in 0..take(&mut input, 2)?.get_u16() {
        let _kind = take(&mut input, 1)?;
        if text(&mut input, 1)? == "request" {
            return Some(Peer { body_bytes_max: limit_at(20), calls_max: limit_at(32), operation });
        }
    }
    None
}

/// Encodes a request, omitting the connection's default headers. Returns `None` if the request cannot be
/// sent as a frame.
pub fn encode_request(request: &Request, defaults: &HeaderMap, peer: &Peer) -> Option<Vec<u8>> {
    let Request { call, headers, .. } = request;
    if !call.path.bytes().all(|byte| byte.is_ascii_graphic()) {
        return None;
    }
    let own = || headers.iter().filter(|(name, value)| defaults.get(*name) != Some(value));
    let mut out = Vec::with_capacity(256);
    out.put_u16(peer.operation);
    out.put_u32(0);
    out.put_u8(index_of(&METHODS, call.method.as_str())?);
    put_text(&mut out, call.path.as_bytes())?;
    out.put_u8(own().count().try_into().ok()?);
    for (name, value) in own() {
        let index = index_of(&HEADER_NAMES, name.as_str());
        out.put_u8(index.map_or(0, |index| index + 1));
        if index.is_none() {
            put_text(&mut out, name.as_ref())?;
        }
        put_text(&mut out, value.as_bytes())?;
    }
    let body = call.body.as_deref().unwrap_or_default();
    (out.len() + body.len() <= peer.body_bytes_max).then(|| [&out, body].concat())
}

pub fn decode_response(mut input: Bytes) -> Option<Response> {
    let status = take(&mut input, 2)?.get_u16();
    let mut headers = HeaderMap::new();
    for _ in 0..take(&mut input, 1)?[0] {
        let name = match take(&mut input, 1)?[0] {
            0 => HeaderName::from_bytes(&text(&mut input, 2)?).ok()?,
            number => HeaderName::from_static(HEADER_NAMES.get(usize::from(number) - 1)?),
        };
        headers.insert(name, HeaderValue::from_maybe_shared(text(&mut input, 2)?).ok()?);
    }
    Some(Response { status, headers, body: input })
}

fn index_of(names: &[&str], name: &str) -> Option<u8> {
    names.iter().position(|each| *each == name)?.try_into().ok()
}

fn put_text(out: &mut Vec<u8>, text: &[u8]) -> Option<()> {
    out.put_u16(text.len().try_into().ok()?);
    out.put_slice(text);
    Some(())
}

fn take(input: &mut Bytes, count: usize) -> Option<Bytes> {
    (count <= input.len()).then(|| input.split_to(count))
}

fn text(input: &mut Bytes, length_size: usize) -> Option<Bytes> {
    let length = take(input, length_size)?.get_uint(length_size);
    take(input, length.try_into().ok()?)
}
