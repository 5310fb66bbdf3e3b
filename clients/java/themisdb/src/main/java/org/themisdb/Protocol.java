package org.themisdb;

/** How requests travel. Where frames do not get through, a client stays with HTTP. */
public enum Protocol {
  /** HTTP for the first few calls, then frames, which take less time. */
  AUTO,
  /** Frames from the first call on. */
  FRAMES,
  /** Never frames. */
  HTTP
}
