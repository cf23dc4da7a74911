"""Recognises a text that says that there is no value, such as a refusal to answer or a measurement that failed.

Any other text among numbers can be an answer: ``None`` can mean 0, and ``Not sure`` can be the middle of a scale. So
only the phrases below are suggested as missing values. A phrase that the list lacks costs the user one option, whereas
a wrong entry would erase answers. Unlike ``MISSING_NUMBERS``, the list has no effect on a saved reading, so it can
be extended at any time.
"""

import re
import unicodedata

from p2p_labeldp.data.user_tables.columns.column_readings import MISSING_NUMBERS, is_missing

_LONGEST = 100  # characters of a text that can be such a phrase
_PHRASES = (
    # English
    r"refus(ed|al|es?)( to (answer|say))?|declined?( to (answer|say|state|respond))?|withheld|undisclosed|confidential",
    r"(i )?(would |id )?(prefer|rather|choose|chose|wish)(s|red)? not( to)? (say|answer|disclose|respond|tell|share)",
    r"(i )?(do not|dont|did not|didnt) (wish|want) to (say|answer|disclose|respond)",
    r"(i )?(do not|dont|does not|doesnt|did not|didnt|cannot|cant) (know|remember|recall|say|answer)|dk|unk",
    r"no (answer|response|reply|data|value|result|information|sample|entry)|unanswered|skip(ped)?|blank|empty",
    r"not (answered|asked|applicable|stated|given|provided|reported|specified|disclosed|ascertained|in universe)",
    r"not (measured|done|tested|determined|assessed|collected|performed|taken|documented|evaluable)|n ?d|n ?a|tbd",
    r"missing (data|value)|unavailable|unspecified|inapplicable|pending|cancell?ed|error|invalid|failed",
    r"(sample )?(lost|broken|clotted|ha?emoly[sz]ed|ha?emolytic)|insufficient sample|qns",
    # German
    r"(angabe |antwort )?verweigert|keine (antwort|angaben?|daten)|k ?a|(ich )?weiss( ich| es)? nicht|entfallt",
    r"(ich )?mochte( ich)? (nicht (antworten|angeben|sagen)|keine angaben? machen)|ungultig|ausstehend|hamolytisch",
    r"nicht (gemessen|erhoben|bestimmt|bekannt|beantwortet|angegeben|verfugbar)",
    # French, Spanish, Italian, Portuguese and Dutch
    r"refus( de repondre)?|(je )?ne sai[st] pas|nsp|sans reponse|non (renseigne|disponible|mesure)e?|manquant",
    r"(je )?(prefere ne pas|ne souhaite pas) repondre",
    r"no (sabe|se|lo se|contesta|responde|aplica)|ns|nc|sin (datos?|respuesta)",
    r"prefiero no (decirlo|decir|responder|contestar)",
    r"non (so|sa|risponde|disponibile)|preferisco non rispondere|mancante",
    r"nao (sei|sabe|respondeu|informado|se aplica)|prefiro nao (dizer|responder)",
    r"weet (ik )?niet|geen antwoord|onbekend|wil (ik )?niet zeggen",
)
_NO_VALUE = re.compile("|".join(_PHRASES))
_DOUBT = re.compile(r"not sure|unsure|no opinion|does not apply")
"""Phrases that can be steps of a scale. They count only beside another one, as in "Don't know/Not sure"."""
_LOWEST_STEP = re.compile(r"not sure|unsure|(does not|doesnt) apply( to me)?|trifft( auf mich)? nicht zu|unsicher")
"""Phrases that can also begin a scale, whose other end is then "very sure" or "applies fully"."""
_NO_RATING = re.compile(
    r"(i )?(have )?no (opinion|idea|view|experience|comment|preference)|others?( please specify)?|something else"
    r"|undecided|not (relevant|used)|irrelevant|(i )?(cannot|cant|unable to) (judge|rate|tell|assess|choose|decide)"
    r"|(hard|difficult) to say|none of (these|the above)"
    r"|keine (meinung|ahnung)|sonstiges?|anderes?|unentschieden|kann ich nicht (beurteilen|sagen)|nicht zutreffend"
    r"|sans (opinion|avis)|autres?|ne sapplique pas|non concernee?|sin opinion|otr[oa]s?|nessuna opinione|altro"
    r"|sem opiniao|outr[oa]s?|geen mening|anders|niet van toepassing"
    r"|vet (ej|inte|ikke)|ved ikke|en (osaa sanoa|tieda)|ei osaa sanoa|nie wiem|trudno powiedziec|nevim|nem tudom"
    r"|nu stiu|bilmiyorum|fikrim yok|не знаю|затрудняюсь ответить|不知道"
)
"""Phrases that give no rating. Only their place tells whether they are the middle of a scale, or stand beside it."""
_ALTERNATIVES = re.compile(r"[/,;]| or ")
_CODE = re.compile(r"^[\W\d]*\d[^\w<>]*|[\s(\[=:-]+\d+\W*$")  # as in "-99 = Refused" and "Refused (9)"


def says_missing(text: str) -> bool:
    """Returns whether a text says that there is no value. It can have a code, as "99 - Refused" has."""
    if len(text) > _LONGEST:
        return False
    words = _CODE.sub("", text).casefold()
    if not any(map(str.isalpha, words)):
        return False
    if _is_phrase(words):
        return True
    parts = [part.strip() for part in _ALTERNATIVES.split(words)]
    certain = [part for part in parts if not _DOUBT.fullmatch(_letters(part))]
    return bool(certain) and all(map(_is_phrase, certain))


def gives_no_rating(text: str) -> bool:
    """Returns whether a text such as "6 - No opinion" can be an answer beside the steps of a scale."""
    parts = [_letters(part) for part in _ALTERNATIVES.split(_CODE.sub("", text[:_LONGEST]).casefold())]
    return any(_NO_RATING.fullmatch(part) or _LOWEST_STEP.fullmatch(part) for part in parts)


def can_be_lowest_step(text: str) -> bool:
    """Returns whether a text that ``gives_no_rating`` can also name the lower end of a scale."""
    return bool(_LOWEST_STEP.fullmatch(_letters(_CODE.sub("", text[:_LONGEST]).casefold())))


def _is_phrase(words: str) -> bool:
    letters = _letters(words)
    return is_missing(words) or letters in MISSING_NUMBERS or bool(_NO_VALUE.fullmatch(letters))


def _letters(words: str) -> str:
    """Returns words without their accents and punctuation."""
    spaced = re.sub(r"[_-]", " ", unicodedata.normalize("NFKD", words))
    return " ".join(re.sub(r"[^\w\s]", "", spaced).split())
