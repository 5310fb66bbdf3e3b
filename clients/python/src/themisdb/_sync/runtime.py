"""Runtime primitives that differ between the async and sync clients."""

import os
import threading
import time
from abc import ABC, abstractmethod
from contextlib import nullcontext

from typing_extensions import Self

sleep = time.sleep
shield = nullcontext
Lock = threading.Lock
#: Connections that a fork copied belong to the parent process.
connection_owner = os.getpid


class Startable(ABC):
    """Work that can start as soon as it is made."""

    @abstractmethod
    def _start(self) -> Self: ...

    def _start_if_blocking(self) -> None:
        self._start()
