"""Installs the newest commit as users do, into new environments outside the checkout."""

import re
import subprocess
import sys
from pathlib import Path

import coalition
import numpy
import pytest
import torch


def run(*command, check=True, **options):
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=1500, **options)
    assert not (check and done.returncode), done.stdout
    return done


@pytest.fixture
def python(tmp_path, monkeypatch):
    """A new environment. It borrows PyTorch, which is large, but not the checkout's package."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("COPPICE_BUILD", raising=False)
    monkeypatch.setenv("UV_CACHE_DIR", str(tmp_path / "uv"))
    run(sys.executable, "-m", "venv", "new")
    libraries = dict.fromkeys(str(Path(library.__file__).parents[1]) for library in (torch, numpy))
    (next(tmp_path.glob("new/lib/*/site-packages")) / "borrowed.pth").write_text("\n".join(libraries))
    return tmp_path / "new/bin/python"


def install(python, source, tool="pip", check=True):
    if tool == "pip":
        return run(python, "-m", "pip", "install", source, check=check)
    run(python, "-m", "pip", "install", "uv")
    index = re.search("index-url='(.*)'", run(python, "-m", "pip", "config", "list").stdout)
    options = ["--system-certs", f"--default-index={index[1]}"] if index else []
    return run(python, "-m", "uv", "pip", "install", *options, source, check=check)


def git_url(clone):
    return f"git+{clone.as_uri()}#subdirectory=python"


@pytest.mark.parametrize("source", ["wheel", "Git URL"])
def test_the_guide_the_demo_and_a_coalition_work(source, python, root, tmp_path):
    if source == "wheel":
        run("git", "clone", root, "clone")
        run("clone/deploy/release/python")
        install(python, f"{next(tmp_path.glob('clone/target/release/python/*.whl'))}[torch]")
        run("rm", "-rf", "clone")
    else:
        run(python, "-m", "pip", "install", "--upgrade", "pip")  # older ones take no file URL after a name
        install(python, f"coppice-fl[torch] @ {git_url(root)}")
    assert next(tmp_path.glob("new/lib/*/site-packages/coppice/runtime/jre/bin/java"))
    command = python.with_name("coppice")

    first = re.findall(r"```python\n(.*?)```", (root / "docs/pytorch.md").read_text(), re.DOTALL)[0]
    assert "finished and verified" in run(python, "-c", first).stdout and Path("small.onnx").is_file()
    assert "accuracy" in run(command, "demo", "--rounds=3", "--pruning=none").stdout

    script = first[:first.index("run = coppice.simulate")]
    partner = "import sys\ncoppice.join(sys.argv[1] + '.invitation', model=model, data=data, train=train)"
    with coalition.hosted(command, tmp_path), coalition.joined(script + partner, tmp_path, python) as partners:
        run(python, "-c", script + "coppice.start(model=model, rounds=2).follow()")
        assert all("You have the weights" in one.communicate(timeout=300)[0] for one in partners)


def test_uv_builds_the_runtime_too(python, root):
    install(python, git_url(root), "uv")
    run("rm", "-rf", "uv")
    assert "Java" in run(python.with_name("coppice"), "--version").stdout


@pytest.mark.parametrize("tool", ["pip", "uv"])
def test_without_a_jdk_only_a_clone_installs(tool, python, root, tmp_path):
    run("git", "clone", root, clone := tmp_path / "clone")
    needed = clone / ".mvn/jdk.txt"
    needed.write_text(re.sub(r"(?m)^version \d+", "version 999", needed.read_text()))
    run("git", "-C", clone, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-am", "Need more")

    refused = install(python, git_url(clone), tool, check=False)
    assert refused.returncode and "COPPICE_DOWNLOAD_JDK=yes" in refused.stdout
    install(python, clone / "python", tool)
    assert "needs a JDK 999" in run(python.with_name("coppice"), "--version", check=False).stdout
