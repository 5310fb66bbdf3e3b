"""Builds the package, installs it into a separate virtual environment, and tests it there.

    THEMIS_URL=http://127.0.0.1:8080 python3 tools/check.py

Use a server that holds no important data. The virtual environment is kept in `.check`.
"""

import subprocess
import sys
import venv
from pathlib import Path

root = Path(__file__).parent.parent
place = root / ".check"
python = place / "venv" / "bin" / "python"


def run(*command: str) -> None:
    status = subprocess.run(command, cwd=root).returncode
    if status != 0:
        sys.exit(f"python: `{' '.join(command[1:6])} …` failed")


def install() -> None:
    if not python.exists():
        venv.create(place / "venv", with_pip=True)
    pip = (str(python), "-m", "pip", "--disable-pip-version-check", "--quiet")
    for old in (place / "dist").glob("*.whl"):
        old.unlink()
    run(*pip, "wheel", "--no-deps", "--wheel-dir", str(place / "dist"), ".")
    (wheel,) = (place / "dist").glob("*.whl")
    # The tests import only a small part of these libraries.
    run(*pip, "install", "--no-compile", f"{wheel}[test]")
    run(*pip, "install", "--no-deps", "--force-reinstall", str(wheel))


def main() -> None:
    install()
    module = (str(python), "-m")
    run(*module, "ruff", "check", "--quiet")
    run(*module, "ruff", "format", "--check", "--quiet")
    run(str(python), "tools/make_sync.py", "--check")
    run(*module, "pyright", "--pythonpath", str(python))
    run(*module, "pytest", "--quiet", *sys.argv[1:])


if __name__ == "__main__":
    main()
