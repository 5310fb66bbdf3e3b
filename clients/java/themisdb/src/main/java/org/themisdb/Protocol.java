package org.themisdb;

/** The wire protocol. The client falls back to HTTP if the binary frame protocol is unavailable. */
public enum Protocol {
  /** Starts with HTTP and switches to the faster frame protocol after a few calls. */
  AUTO,
  /** Uses the frame protocol from the first call. */
  FRAMES,
  /** Uses only HTTP. */
  HTTP
}
