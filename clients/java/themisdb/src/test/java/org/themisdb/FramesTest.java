package org.themisdb;

import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** The same tests over frames. */
@EnabledIfEnvironmentVariable(named = "THEMIS_URL", matches = ".+", disabledReason = "no server")
class FramesTest extends ClientTest {
  @Override
  Protocol protocol() {
    return Protocol.FRAMES;
  }
}
