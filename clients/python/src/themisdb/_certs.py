import os
import ssl
from pathlib import Path

from .errors import ConfigInvalid


def context_of_folder(folder: str | os.PathLike[str]) -> ssl.SSLContext:
    """Trusts the certificate authority in `root.crt`, and presents `client.crt` if it
    exists.
    """
    directory = Path(folder)
    root = directory / "root.crt"
    if not root.is_file():
        raise ConfigInvalid(f"certs: there is no {root}; `themis secure` creates this folder")
    try:
        context = ssl.create_default_context(cafile=root)
        if (directory / "client.crt").exists():
            context.load_cert_chain(directory / "client.crt", directory / "client.key")
    except OSError as error:
        raise ConfigInvalid(f"certs: the files in {directory} cannot be used: {error}") from error
    return context
