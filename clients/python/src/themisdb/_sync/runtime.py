"""What differs between the asynchronous and the blocking client beyond `await`."""

import threading
import time
from contextlib import nullcontext

sleep = time.sleep
shield = nullcontext
Lock = threading.Lock
