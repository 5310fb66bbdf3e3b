import re
from pathlib import Path

import pytest

readme = Path(__file__).parent.parent / "README.md"
samples = re.findall(r"^```python\n(.*?)^```$", readme.read_text(), re.MULTILINE | re.DOTALL)


def test_samples_of_the_readme_work(url: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert len(samples) > 10
    # The samples run in order and share their variables, as if a reader typed them in.
    names: dict[str, object] = {}
    for sample in samples:
        exec(compile(sample.replace("http://127.0.0.1:8080", url), "README.md", "exec"), names)
    printed = capsys.readouterr().out
    assert "Ada\n" in printed
    assert "changed meanwhile" in printed
    assert "COLLECTION_NOT_FOUND" in printed
