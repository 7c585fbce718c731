"""Tests `.ci/copy` with a small crate and the real Cargo, and the selection of `.ci/run changed`."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import changed

ROOT = Path(__file__).resolve().parent.parent
LONG_AGO = 1_000_000_000


class Copy(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.checkout, self.copy = self.directory / "first", self.directory / "copy"
        self.write("Cargo.toml", '[package]\nname = "probe"\nedition = "2024"\n[workspace]\n')
        self.write("src/main.rs", 'mod word;\nfn main() { print!("{}", word::WORD); }\n')
        self.write(".gitignore", "target/\n*.log\n")
        self.say("one")
        self.git("init")
        self.commit()
        self.assertEqual(self.build().stdout, "one")

    def git(self, *arguments: str) -> None:
        identity = ["-c", "user.name=test", "-c", "user.email=test", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *identity, *arguments], cwd=self.checkout, check=True, capture_output=True)

    def commit(self) -> None:
        self.git("add", "--all")
        self.git("commit", "--message=test")

    def write(self, name: str, text: str) -> None:
        """Every file gets the same old time, as from an archive."""
        file = self.checkout / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        os.utime(file, (LONG_AGO, LONG_AGO))

    def say(self, word: str) -> None:
        self.write("src/word.rs", f'pub const WORD: &str = "{word}";\n')

    def build(self) -> subprocess.CompletedProcess[str]:
        subprocess.run([ROOT / ".ci/copy", self.copy], cwd=self.checkout, check=True)
        command = ["cargo", "run", "--offline", "--target-dir", "target"]
        return subprocess.run(command, cwd=self.copy, check=False, capture_output=True, text=True)

    def test_an_edit_with_the_old_time_and_size_is_built_and_so_is_its_reversal(self) -> None:
        self.say("two")
        self.assertEqual(self.build().stdout, "two")
        self.say("one")
        self.assertEqual(self.build().stdout, "one")

    def test_a_deleted_file_fails_the_build(self) -> None:
        (self.checkout / "src/word.rs").unlink()
        self.assertIn("file not found for module `word`", self.build().stderr)

    def test_another_clone_compiles_nothing(self) -> None:
        self.git("clone", ".", "../second")
        self.checkout = self.directory / "second"
        built = self.build()
        self.assertEqual(built.stdout, "one")
        self.assertNotIn("Compiling", built.stderr)

    def test_a_new_scenario_rebuilds_the_program_that_contains_it(self) -> None:
        self.write("scenarios/new.json", "{}")
        self.assertIn("Compiling", self.build().stderr)

    def test_the_copy_has_no_ignored_files_and_nothing_that_a_test_has_written(self) -> None:
        self.write("ignored.log", "")
        (self.copy / "left.log").write_text("")
        (self.copy / "src/word.rs").write_text("")
        self.assertEqual(self.build().stdout, "one")
        self.assertEqual(list(self.copy.glob("*.log")), [])

    def test_a_file_may_become_a_directory(self) -> None:
        (self.checkout / ".gitignore").unlink()
        self.write(".gitignore/file", "text")
        self.assertEqual(self.build().stdout, "one")
        self.assertEqual((self.copy / ".gitignore/file").read_text(), "text")

    def test_a_directory_with_other_files_is_refused(self) -> None:
        done = subprocess.run([ROOT / ".ci/copy", self.directory], cwd=self.checkout, check=False, capture_output=True)
        self.assertEqual(done.returncode, 2)
        self.assertTrue((self.checkout / "Cargo.toml").exists())

    def test_changes_count_from_the_last_run_that_passed_even_if_they_are_committed(self) -> None:
        self.assertIsNone(changed.changed_files(self.copy))
        self.git("-C", str(self.copy), "update-ref", "refs/passed", "HEAD")
        self.write("new.txt", "")
        self.commit()
        self.say("two")
        self.build()
        self.assertEqual(changed.changed_files(self.copy), [Path("new.txt"), Path("src/word.rs")])


def selected(*paths: str) -> list[str]:
    return changed.lines(changed.select(ROOT, [Path(path) for path in paths]))


class Selection(unittest.TestCase):
    def test_a_rule_selects_its_crate_and_the_tests_of_calls(self) -> None:
        lines = selected("crates/traffic/oracle/src/rules/lost_work.rs")
        self.assertEqual(lines[:2], ["parts format crates affected lint", "package seedstorm-oracle"])
        self.assertIn(" compose::calls:: ", lines[2])

    def test_an_unknown_path_selects_everything(self) -> None:
        for path in ["Cargo.lock", "src/main.rs", "tests/require/mod.rs", "scenarios/raft/calm.json", ".ci/parts"]:
            self.assertEqual(selected("docs/src/introduction.md", path), ["everything"], path)

    def test_a_file_of_tests_selects_them_and_a_shared_file_selects_the_target(self) -> None:
        self.assertIn("test cli compose::loops::", selected("tests/cli/compose/loops.rs"))
        self.assertIn("test cli", selected("tests/cli/compose/loops.rs", "tests/cli/lab.rs"))

    def test_a_page_selects_the_guide_and_no_crate(self) -> None:
        lines = selected("docs/src/introduction.md")
        self.assertEqual(lines, ["parts format affected guide", "test guide", "test tidy"])

    def test_every_crate_is_known(self) -> None:
        for manifest in ROOT.glob("crates/*/*/Cargo.toml"):
            self.assertIn("crates", selected(str(manifest.relative_to(ROOT)))[0].split(), manifest)

    def test_the_table_names_directories_and_modules_that_exist(self) -> None:
        """A filter that matches nothing would pass without running a test."""
        for place in [*changed.TESTS, *changed.PARTS]:
            self.assertTrue((ROOT / place).is_dir() or (ROOT / f"{place}.md").exists(), place)
        for tests in changed.TESTS.values():
            for name in set(tests.split()) - {*changed.TARGETS, "machine"}:
                self.assertTrue((ROOT / "tests" / (name.replace("::", "/") + ".rs")).exists(), name)


if __name__ == "__main__":
    unittest.main()
