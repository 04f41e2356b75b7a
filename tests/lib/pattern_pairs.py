"""Generates patterns, each with a text that it matches or nearly matches, and compares moldau's results with a reference's."""
import collections
import random
import re
from pathlib import Path
from typing import NamedTuple

from broker import BUILD, ROOT, equal, sh

SAMPLE = Path(ROOT, "tests/cli/patterns/sample.txt")
SAMPLE_SEED, SAMPLE_PAIRS = 0, 3000
WORDS = "orders", "pay", "-events", "eu", "v1", "_", "a", "b", "K", "7", "-"
# Each item comes with some characters that it matches.
ITEMS = {".": "a.-7", r"\.": ".", r"\-": "-", r"\d": "07", r"\D": "a-", r"\w": "aZ_7", r"\W": ".-", r"\s": " \t", r"\S": "a.", r"\x61": "a",
         r"\x{2e}": ".", r"\pL": "aé", r"\p{Lu}": "AÖ", r"\p{Ll}": "aö", r"\P{L}": "7-", r"\p{Nd}": "7", r"\n": "\n", r"\v": "\v", r"\055": "-", "é": "é"}
OWN_ITEMS = {"J": {r"\p{Alnum}": "a7", r"\p{Alpha}": "aZ", r"\P{Digit}": "a", r"\p{Lower}": "k", r"\P{Upper}": "k", r"\p{Punct}": "._-", r"\p{XDigit}": "f0",
                   r"\p{IsLatin}": "aé", r"\p{InCyrillic}": "ж", r"\p{javaLowerCase}": "a", r"\p{IsAlphabetic}": "aж", r"\u0061": "a", r"\h": " ", r"\cI": "\t"},
             "R": {r"\p{Latin}": "aé", r"\p{^N}": "a", r"\141": "a", "{": "{"}}
MEMBERS = {"a-z": "akz", "A-F": "AF", "0-9": "09", "_": "_", ".": ".", "-": "-", "b": "b", "+": "+", "^": "^", "$": "$", "X-c": "Y_b"}
OWN_MEMBERS = {"J": {"[0-4]": "04", "[^a-y]": "z", "a-z&&[^b]": "ac", r"\w&&\D": "a_", r"\Q.-\E": ".-"},
               "R": {"[:digit:]": "07", "[:^alpha:]": "7-", "[:upper:]": "K", "[": "[", "&&": "&"}}
GROUPS = "(", "(", "(", "(?:", "(?:", "(?i:", "(?-i:", "(?s:"
ANCHORS = "^", "$", r"\b", r"\B", r"\A", r"\z", "(?i)", "(?s)", "(?m)"
OWN_ANCHORS = {"J": ("(?!a)", r"(?=\w)", "(?<!-)", "(?<=[a-z])", r"\Z", "(?x) ", "(?iu)", "(?!.*eu)"), "R": ("(?U)",)}
COUNTS = {"*": (0, 3), "+": (1, 3), "?": (0, 1), "{2}": (2, 2), "{1,3}": (1, 3), "{2,}": (2, 3), "{0}": (0, 0)}
STRAY = "abkzAK07._-" * 4 + " \n\r\véÖж\u212a😀"


class Pair(NamedTuple):
    dialect: str
    pattern: str
    text: str


class Generator:
    """Each method returns a part of a pattern and a text that is likely to match it."""

    def __init__(self, rng: random.Random, dialect: str) -> None:
        self.rng, self.dialect, self.names = rng, dialect, 0

    def one_of(self, table: dict[str, str]) -> tuple[str, str]:
        item = self.rng.choice(list(table))
        return item, self.rng.choice(table[item])

    def atom(self, depth: int) -> tuple[str, str]:
        rng, items = self.rng, ITEMS | OWN_ITEMS[self.dialect]
        kind, word = rng.random(), rng.choice(WORDS)
        if kind < 0.03:
            return rf"\Q{word}.\E", word + "."
        if kind < 0.35:
            return self.one_of(items) if kind < 0.25 else (".", rng.choice(STRAY))
        if kind < 0.55:
            members = [self.one_of(rng.choice([MEMBERS, MEMBERS, items, OWN_MEMBERS[self.dialect]])) for _ in range(rng.randint(1, 3))]
            body = "".join(member for member, _ in members)
            return (f"[^{body}]", rng.choice(STRAY)) if kind < 0.4 else (f"[{body}]", rng.choice(members)[1])
        if kind < 0.7 and depth < 2:
            body, text = self.alternatives(depth + 1)
            self.names += 1
            return rng.choice([*GROUPS, f"(?<n{self.names}>", "(?>" if self.dialect == "J" else f"(?P<n{self.names}>"]) + body + ")", text
        return word, word

    def piece(self, depth: int) -> tuple[str, str]:
        rng = self.rng
        if rng.random() < 0.1:
            return rng.choice(ANCHORS + OWN_ANCHORS[self.dialect]), ""
        atom, text = self.atom(depth)
        if rng.random() < 0.6:
            return atom, text
        count = rng.choice(["*", "+", *COUNTS])
        kept = 0 if atom[0] == "(" else len(text) - 1
        greed = rng.choice([""] * 8 + ["?", "+" if self.dialect == "J" else "?"])
        return atom + count + greed, text[:kept] + text[kept:] * rng.randint(*COUNTS[count])

    def alternatives(self, depth: int) -> tuple[str, str]:
        ways = [[self.piece(depth) for _ in range(self.rng.randint(1, 4 - depth))] for _ in range(self.rng.choice([1, 1, 1, 2]))]
        return "|".join("".join(p for p, _ in way) for way in ways), "".join(text for _, text in self.rng.choice(ways))


def near_miss(rng: random.Random, text: str) -> str:
    at, stray = rng.randint(0, len(text)), rng.choice(STRAY)
    return rng.choice([text, text, text + stray, stray + text, text + "-dlt", text[:-1], text.swapcase(),
                       text[:at] + stray + text[at:], text[:at] + stray + text[at + 1:], text[:at] + text[at + 1:]])


def generate(seed: int, count: int) -> list[Pair]:
    rng, pairs = random.Random(seed), []
    for i in range(count):
        dialect = "JR"[i % 2]
        pattern, text = Generator(rng, dialect).alternatives(0)
        kind, at = rng.random(), rng.randint(0, len(pattern))
        if kind < 0.08:  # a typing mistake
            pattern = pattern[:at] + rng.choice(["", *"\\()[]{}*+?|^-"]) + pattern[at + rng.randint(0, 1):]
        elif kind < 0.1:
            pattern, text = rf"(?:x)?(\w+)-\1(?:{pattern})", "eu-eu" + text
        pairs.append(Pair(dialect, pattern, near_miss(rng, text[:24])))
    return pairs


def results_of(pairs: list[Pair], *command: str) -> list[str]:
    lines = "".join(f"{p.dialect} {p.pattern.encode().hex()} {p.text.encode().hex()}\n" for p in pairs)
    results = str(sh(*command, stdin=lines, timeout=1800)).split()
    equal(len(results), len(pairs))
    return results


def reference_results(pairs: list[Pair]) -> list[str]:
    return results_of(pairs, ROOT + "/tests/peer/kafka-peer", "class", ROOT + "/tests/peer/Patterns.java")


def explanation(pair: Pair, ours: str, theirs: str) -> str | None:
    """Names the known difference that a pair shows, if any."""
    java, pattern = pair.dialect == "J", pair.pattern
    if theirs == "??":
        return "Java takes too long"
    if theirs == "!!":
        if not java and re.search(r"\{([*+?]|\{\d)", pattern):
            return "a literal brace may be repeated, as in Go"
        if not java and re.search(r"\(\?\w*-[:)]|\[\^?\]?([^\]]|:\]|\\\])*\\Q", pattern):
            return r"(?i-) is accepted, and so is \Q within a class"
        names = set(re.findall(r"\\[pP](\{[^}]*\}|.)", pattern))
        if any(name not in "".join([*ITEMS, *OWN_ITEMS[pair.dialect]]) or name.islower() for name in names):
            return "PCRE2 knows more spellings of properties"
    elif ours == "!!--":
        if re.search(r"(^|[(|*+?}]|\(\?[\w<-]*[:>=!)] ?)\{\d" if java else r"\(\?[\w-]*\)[*+?{]", pattern):
            return "a repetition of nothing is refused"
        if re.search(r"\\[2-9]|(?<!\+\)-)\\1|&&[\]&]|\[\^?&&|\(\?<[=!][^)]*[*+?]" if java else r"\(\?P?<\d", pattern):
            return "a reference to no group, a one-sided &&, a lookbehind of varying length or a name that begins with a digit is refused"
    elif "?" in ours and all(own in ("?", "-", other) for own, other in zip(ours, theirs * 2, strict=False)):
        return "the match is reported as too complex"
    elif java and not pair.text and re.search(r"\(\?m\).*\^", pattern):
        return "(?m)^ matches in an empty text"
    elif java and re.search(r"\\[<>]", pattern) and ours[:2] == theirs:
        return r"in a subscription, \< and \> are the ends of a word"
    elif java and re.search(r"(\^|\\A).*\)\{2", pattern) and ours[2:] in ("--", ours[:2]) and all(o >= t for o, t in zip(ours, theirs, strict=False)):
        return "Java ends a repetition at an empty match, even below its minimum"
    elif re.search(r"\|.*(\^|\\A).*\)\{0\}", pattern) and ours[:2] == "nn" and theirs == "ny":
        return "PCRE2 10.42 heeds an anchor in a group that is repeated zero times"
    elif java and "(?iu)" in pattern and "\u212a" in pair.text:
        return "with (?iu), the Kelvin sign is a k in ASCII's classes too"
    elif not java and re.search(r"\(\?i.*\\p\{Ll\}", pattern) and re.search("[K\u212a]", pair.text):
        return r"RE2/J's (?i)\p{Ll} matches K, but not A"
    elif not java and re.search(r"\(\?i.*\\[wW]", pattern) and "\u212a" in pair.text:
        return r"RE2/J's (?i)\w includes the Kelvin sign"
    return None


def compare(pairs: list[Pair], reference: list[str]) -> None:
    results = results_of(pairs, BUILD + "/tests/cli/patterns/match")
    explained: collections.Counter[str] = collections.Counter()
    wrong = []
    for pair, ours, theirs in zip(pairs, results, reference, strict=True):
        if ours in (theirs + "--", theirs * 2):
            continue
        if reason := explanation(pair, ours, theirs):
            explained[reason] += 1
        else:
            wrong.append(f"{pair.dialect} {pair.pattern}  {pair.text!r}: {ours}, not {theirs}")
    kinds = collections.Counter(results)
    print(f"  {len(pairs)} pairs: {dict(kinds)}; known differences: {dict(explained)}")
    assert not wrong, f"{len(wrong)} differences:\n" + "\n".join(sorted(wrong, key=len)[:100])
    assert explained.total() < len(pairs) / 50, explained
    assert all(kinds[kind] > len(pairs) / 50 for kind in ("yy--", "ny--", "nn--", "!!--", "yyyy", "nyny", "nnnn")), kinds
