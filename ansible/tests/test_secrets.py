"""No task of any playbook or role can log a secret."""

import re
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).parent.parent
# Matches the sources of secrets: any file read on the controller, and Alertmanager's configuration.
SOURCE = re.compile(r"(lookup|query)\('(ansible\.builtin\.)?file'|gavel_monitoring_alertmanager")
# Matches expressions that use a secret but yield only a digest, names, a command or an error text.
HARMLESS = re.compile(
    r"hash\('sha256'|gavel_(outdated|key_problems)\(|alertmanager_problems|files \| list|\.validate"
)
SECRET_FILE = re.compile(r"\.(key|token|pem)\b")
MODULE = re.compile(r"ansible\.builtin\.|gavel_")
Task = dict[str, Any]


def tasks(entries: list[Task]) -> Iterator[Task]:
    for entry in entries:
        yield entry
        for key in ["tasks", "pre_tasks", "post_tasks", "handlers", "block", "rescue", "always"]:
            yield from tasks(entry.get(key, []))


def load(*patterns: str) -> list[Any]:
    return [yaml.safe_load(it.read_text()) for pattern in patterns for it in ROOT.glob(pattern)]


def is_secret(value: object, names: set[str]) -> bool:
    if isinstance(value, dict | list):
        parts = value.values() if isinstance(value, dict) else value
        return any(is_secret(part, names) for part in parts)
    text = str(value)
    is_named = not names.isdisjoint(re.findall(r"\w+", text))
    return (is_named or bool(SOURCE.search(text))) and not HARMLESS.search(text)


def secret_names(every_task: list[Task]) -> set[str]:
    """The variables that hold a secret, directly or through others."""
    scopes = load("roles/*/vars/*.yml", "roles/*/defaults/*.yml")
    scopes += [task.get("vars", {}) for task in every_task]
    names = {task["register"] for task in every_task if reads_secret(task)}
    while True:
        found = {name for it in scopes for name, value in it.items() if is_secret(value, names)}
        if found <= names:
            return names
        names |= found


def reads_secret(task: Task) -> bool:
    return bool(SECRET_FILE.search(str(task.get("ansible.builtin.slurp", ""))))


def leaks(task: Task, names: set[str]) -> bool:
    """True if the task can log a secret. `copy` does not log its `content` if `diff` is off."""
    shown = {key: task[key] for key in task if MODULE.match(key) or key in ["loop", "environment"]}
    if "diff" in task and task["diff"] is not True and "ansible.builtin.copy" in shown:
        shown["ansible.builtin.copy"] = task["ansible.builtin.copy"] | {"content": ""}
    return (is_secret(shown, names) or reads_secret(task)) and task.get("no_log") is not True


class Secrets(unittest.TestCase):
    def setUp(self) -> None:
        files = load("*.yml", "plays/*.yml", "roles/*/tasks/*.yml", "roles/*/handlers/*.yml")
        self.tasks = [task for entries in files for task in tasks(entries)]
        self.names = secret_names(self.tasks)

    def test_no_task_logs_a_secret(self) -> None:
        self.assertEqual([task["name"] for task in self.tasks if leaks(task, self.names)], [])

    def test_each_task_with_a_secret_is_found_once_it_loses_its_guard(self) -> None:
        bare = [{key: it[key] for key in it if key not in ["no_log", "diff"]} for it in self.tasks]
        found = {task["name"] for task in bare if leaks(task, self.names)}
        guarded = ["Apply the venue file", "Read the node's keys", "Write the node's keys"]
        guarded += [f"{verb} the venue's identity" for verb in ["Read", "Write", "Put back"]]
        self.assertEqual(found, {*guarded, "Write the secrets", "Write the files"})
