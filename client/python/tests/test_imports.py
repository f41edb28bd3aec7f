"""The package has no import cycle, not even one that only a type checker follows. These tests open no connection."""

import ast
import graphlib
import importlib.util
from pathlib import Path

import pytest

PACKAGE = Path(__file__).parents[1] / "src" / "coordd"


def with_parents(name):
    """Returns a, a.b and a.b.c for a.b.c."""
    parts = name.split(".")
    return {".".join(parts[:end]) for end in range(1, len(parts) + 1)}


def imported_modules(source, package, modules):
    """Yields the modules that the import statements of source name, wherever those stand."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            origin = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            for alias in node.names:
                submodule = f"{origin}.{alias.name}"
                yield submodule if submodule in modules else origin


def import_graph(root):
    """Maps each module under root to those that it imports. A package stands for its __init__."""
    paths = {}
    for path in sorted(root.rglob("*.py")):
        parts = path.relative_to(root.parent).with_suffix("").parts
        paths[".".join(parts).removesuffix(".__init__")] = path

    graph = {}
    for module, path in paths.items():
        package = ".".join(path.parent.relative_to(root.parent).parts)
        imported = set()
        for name in imported_modules(path.read_bytes(), package, paths):
            imported.add(name)
            # An import also runs the packages on its way, except the importer's own, which have already started.
            imported |= with_parents(name) - with_parents(package)
        graph[module] = sorted(imported & paths.keys())
    return graph


def find_cycle(graph):
    """Returns the modules of one cycle, each of which imports the next, or an empty list."""
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return error.args[1][::-1]
    return []


def test_the_package_has_no_import_cycle():
    graph = import_graph(PACKAGE)
    assert "coordd.asyncio" in graph["coordd"]  # an empty graph would pass too
    cycle = find_cycle(graph)
    assert not cycle, "import cycle: " + " -> ".join(cycle)


@pytest.fixture
def sample(tmp_path):
    """A package of empty modules."""
    root = tmp_path / "coordd"
    (root / "sub").mkdir(parents=True)
    for file in "__init__.py", "a.py", "b.py", "sub/__init__.py", "sub/c.py", "sub/d.py":
        (root / file).touch()
    return root


@pytest.mark.parametrize(
    ("module", "source", "imports"),
    [
        ("a", "from .b import Name", "coordd.b"),
        ("a", "from .b import *", "coordd.b"),
        ("a", "if TYPE_CHECKING:\n    from .b import Name", "coordd.b"),
        ("a", "def function():\n    from .b import Name", "coordd.b"),
        ("a", "from . import b as other", "coordd.b"),
        ("a", "from . import Name", "coordd"),
        ("a", "from . import b, sub", "coordd.b coordd.sub"),
        ("a", "from .sub.c import Name", "coordd.sub coordd.sub.c"),
        ("a", "import coordd", "coordd"),
        ("a", "import os, coordd.b", "coordd.b"),
        ("a", "from coordd import b", "coordd.b"),
        ("a", "from coordd.b import Name", "coordd.b"),
        ("a", "import b\nfrom sub import c", ""),
        ("sub/c", "from . import d", "coordd.sub.d"),
        ("sub/c", "from .. import a", "coordd.a"),
        ("sub/c", "from .. import Name", "coordd"),
        ("sub/c", "from ..a import Name", "coordd.a"),
        ("__init__", "from .a import Name", "coordd.a"),
        ("sub/__init__", "from .c import Name", "coordd.sub.c"),
        ("sub/__init__", "from .. import a", "coordd.a"),
    ],
)
def test_each_form_of_import_is_found(sample, module, source, imports):
    (sample / f"{module}.py").write_text(source)
    assert [name for names in import_graph(sample).values() for name in names] == imports.split()


def test_a_cycle_is_named_in_the_order_of_its_imports(sample):
    (sample / "a.py").write_text("from .sub.d import Name")
    (sample / "sub/__init__.py").write_text("from .c import Name")
    (sample / "sub/c.py").write_text("from .. import a")
    assert find_cycle(import_graph(sample)) == ["coordd.a", "coordd.sub", "coordd.sub.c", "coordd.a"]
