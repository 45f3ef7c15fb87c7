"""Runs the commands of the PostgreSQL recipe, apart from the installation."""

import os
import re
import subprocess
from pathlib import Path

from databases import UNPRIVILEGED, kill_tree
from servers import LONGEST_WAIT, SERVER

PAGE = Path(__file__).parents[2] / "docs/recipes/postgresql.md"


def test_recipe_ends_in_a_failover(tmp_path: Path) -> None:
    text = PAGE.read_text()
    _installation, *steps = re.findall(r"```sh\n(.*?)```", text, re.DOTALL)
    (expected,) = re.findall(r"```text\n(.*?)```", text, re.DOTALL)
    environment = {"HOME": str(tmp_path), "PATH": f"{SERVER.parent}:{os.environ['PATH']}"}
    output = tmp_path / "output"
    with output.open("w") as file:
        shell = subprocess.Popen(
            [*UNPRIVILEGED, "bash", "-ec", "".join(steps)], cwd=tmp_path, env=environment, stdout=file
        )
    try:
        assert shell.wait(2 * LONGEST_WAIT) == 0
    finally:
        kill_tree(shell, tmp_path)
    assert expected in output.read_text()
