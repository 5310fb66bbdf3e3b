"""Signs administrative requests according to RFC 9421. See
`docs/reference/signed-requests.md`.
"""

import os
import time
from base64 import b64encode
from collections.abc import Callable
from hashlib import sha256
from pathlib import Path
from uuid import uuid4

from ._call import Call
from .errors import ConfigInvalid


class RequestSigner:
    def __init__(self, folder: str | os.PathLike[str]) -> None:
        try:
            self._certificate, self._sign = _load(Path(folder))
        except ImportError as error:
            raise ConfigInvalid("operator: signing needs the extra themisdb[operator]") from error
        except (OSError, TypeError, ValueError) as error:
            raise ConfigInvalid(
                f"operator: the files in {folder} cannot be used: {error}"
            ) from error

    def headers(self, call: Call, content: bytes | None, cluster: str) -> dict[str, str]:
        """Returns the signature headers. They are valid for one attempt and expire after a
        minute.
        """
        path, _, query = call.path.partition("?")
        headers = {
            "content-type": "application/json",
            "content-digest": f"sha-256=:{_digest(content or b'')}:",
            "themis-cluster": cluster,
        }
        covered = {"@method": call.method, "@path": path, "@query": f"?{query}", **headers}
        names = " ".join(f'"{name}"' for name in covered)
        now = int(time.time())
        parameters = covered["@signature-params"] = (
            f'({names});created={now};expires={now + 60};nonce="{uuid4()}"'
            f';keyid="{_digest(self._certificate)}";tag="themis-operation"'
        )
        base = "\n".join(f'"{name}": {value}' for name, value in covered.items())
        return headers | {
            "themis-operator-certificate": f":{b64encode(self._certificate).decode()}:",
            "signature-input": f"operator={parameters}",
            "signature": f"operator=:{b64encode(self._sign(base.encode())).decode()}:",
        }


def _digest(content: bytes) -> str:
    return b64encode(sha256(content).digest()).decode()


def _load(folder: Path) -> tuple[bytes, Callable[[bytes], bytes]]:
    """The certificate in DER, and a function that signs with its key."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, utils

    certificate = x509.load_pem_x509_certificate((folder / "client.crt").read_bytes())
    key = serialization.load_pem_private_key((folder / "client.key").read_bytes(), None)
    if not isinstance(key, ec.EllipticCurvePrivateKey) or key.curve.name != "secp256r1":
        raise ValueError("the key must be on the curve P-256")

    def sign(text: bytes) -> bytes:
        numbers = utils.decode_dss_signature(key.sign(text, ec.ECDSA(hashes.SHA256())))
        return b"".join(number.to_bytes(32, "big") for number in numbers)

    return certificate.public_bytes(serialization.Encoding.DER), sign
