"""The rules whose times are too long for the corpus to wait for."""

from apex_kv import Options
from apex_kv._members import Members
from apex_kv._route import Route


def test_pauses_double_up_to_the_bound_and_start_over_after_a_result() -> None:
    route = Route(Members(["a:1"]), Options())
    for _ in range(2):
        for longest in (0, 0.01, 0.02, 0.04, 0.08, 0.16, 0.32, *[0.5] * 2000):
            assert longest / 2 <= route.pause() <= longest
        route.served()


def test_forwarding_lasts_twice_as_long_each_time_up_to_ten_minutes() -> None:
    route = Route(Members(["a:1"]), Options())
    for seconds in (1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600):
        route.follow("leader:1", 0)
        route.connect_failed("refused", 0)
        route.served()
        assert not route.wants_redirect(seconds - 0.001)
        assert route.wants_redirect(seconds)
