"""Hypothesis strategies for every message of the protocol."""

from hypothesis import strategies as st

from p2p_labeldp.events import Reason
from p2p_labeldp.protocol.messages import (
    MAX_CONTACTS,
    STATE_BYTES,
    TOPIC,
    Begin,
    Call,
    CallAgain,
    CallBack,
    CallReply,
    Columns,
    Confirmations,
    Contact,
    Contribute,
    Deal,
    Dealers,
    Digest,
    Done,
    FlipLimits,
    GetColumns,
    GetDeal,
    GetManifest,
    GetPool,
    GetReading,
    GetRoster,
    GetRound,
    Mail,
    ManifestReply,
    NoSum,
    Offer,
    Place,
    PoolReply,
    Post,
    Push,
    Reading,
    ReadyAgain,
    Receipt,
    Refusal,
    Report,
    RosterReply,
    RoundReply,
    Shares,
    SiteCall,
    SiteCallReply,
    SiteReceipts,
    SiteReports,
    Summands,
)

HASH = st.binary(min_size=32, max_size=32)
IDS = st.binary(max_size=200)
RECORDS = st.lists(st.binary(max_size=300), max_size=4).map(tuple)
CLUSTER = st.integers(0, 1_000_000)
BLOB = st.binary(max_size=500)
ROUND_START = st.binary(min_size=8, max_size=32)
NONCE = st.binary(min_size=16, max_size=16)
HOST, PORT = st.from_regex(r"\A[a-z0-9_.:-]{1,253}\Z"), st.integers(1, 65535)
PLACES = st.builds(Place, HOST, PORT)
LIMIT = st.none() | st.floats(0, allow_infinity=False)
LIMITS = st.builds(FlipLimits, st.floats(0, 1), LIMIT, LIMIT, st.booleans())
MESSAGES = {
    GetDeal: st.builds(GetDeal, HASH),
    Deal: st.builds(Deal, HASH, HASH, BLOB, BLOB),
    Dealers: st.builds(Dealers, BLOB, BLOB),
    **{kind: st.builds(kind, BLOB) for kind in (Summands, Confirmations, Shares)},
    NoSum: st.builds(NoSum, st.sampled_from(Reason)),
    GetManifest: st.builds(GetManifest, HOST, PORT)
    | st.builds(
        GetManifest, HOST, PORT, st.binary(min_size=1, max_size=STATE_BYTES), st.booleans(), st.none() | LIMITS
    ),
    GetColumns: st.just(GetColumns()),
    Columns: st.builds(Columns, st.lists(st.text(max_size=9), max_size=3).map(tuple)),
    GetReading: st.just(GetReading()),
    Reading: st.builds(Reading, BLOB),
    CallBack: st.builds(CallBack, HOST, PORT),
    ManifestReply: st.builds(ManifestReply, BLOB, st.floats(0, 1e9)),
    Digest: st.builds(
        Digest,
        ROUND_START,
        st.just(TOPIC),
        CLUSTER,
        IDS,
        RECORDS,
        st.integers(0, (1 << 63) - 1),
        st.none() | PLACES,
        st.binary(max_size=8),
    ),
    Offer: st.builds(
        Offer,
        RECORDS,
        IDS,
        st.lists(st.builds(Contact, HASH, CLUSTER, PLACES), max_size=MAX_CONTACTS).map(tuple),
        st.booleans(),
        st.none() | CLUSTER,
    ),
    Push: st.builds(Push, ROUND_START, st.just(TOPIC), RECORDS),
    Done: st.just(Done()),
    GetRoster: st.builds(GetRoster, HASH, CLUSTER),
    RosterReply: st.builds(RosterReply, BLOB, RECORDS, BLOB),
    Begin: st.builds(Begin, BLOB),
    Call: st.builds(Call, HASH, NONCE, st.binary(min_size=17, max_size=17)),
    SiteCall: st.builds(SiteCall, HASH, NONCE, st.binary(max_size=271)),
    SiteCallReply: st.builds(SiteCallReply, NONCE, BLOB),
    SiteReports: st.builds(SiteReports, HASH, RECORDS),
    SiteReceipts: st.builds(SiteReceipts, RECORDS),
    CallReply: st.builds(CallReply, NONCE, st.binary(max_size=256)),
    GetPool: st.builds(GetPool, HASH, IDS, BLOB),
    PoolReply: st.builds(PoolReply, st.floats(0, 1e9), IDS, RECORDS),
    CallAgain: st.builds(CallAgain, st.floats(0, 1e9), IDS, RECORDS),
    ReadyAgain: st.builds(ReadyAgain, HASH, IDS, BLOB, st.floats(0, 1e9)),
    Post: st.builds(Post, HASH, IDS, BLOB, BLOB, BLOB),
    Mail: st.builds(Mail, st.floats(0, 1e9), IDS, RECORDS, BLOB, BLOB, st.booleans()),
    Report: st.builds(Report, HASH, HASH, BLOB),
    Receipt: st.builds(Receipt, BLOB),
    GetRound: st.builds(GetRound, HASH),
    RoundReply: st.builds(RoundReply, BLOB, st.booleans()),
    Contribute: st.builds(Contribute, HASH, BLOB),
    Refusal: st.builds(Refusal, st.text(max_size=64), st.booleans()),
}
ANY = st.one_of(*MESSAGES.values())
