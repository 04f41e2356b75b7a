/* Tokens as another library signs them (Python's cryptography), each algorithm and each thing that can be
 * wrong with one; what is in them can be read after `base64 -d`. */
#include "auth/jwt.h"
#include "base/test.h"

TEST_MAIN

#define NOW_MS 1797605000000 /* between iat and exp of all of them */

static const char keys_text[] =
    "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"r\",\"use\":\"sig\",\"n\":\"3eGAGiLUEwPBLaU23UzlwjyFGoISm_-"
    "4fRPLgz_Jm"
    "pXUCiueWPeyxgXdGu8-rD8dF5VBVW8B-GI5qor3L6Ph6RhnHncxXihUDBEdVLwtgOF23NkcMYh8M5-U7nTx8bojxD0"
    "7e9nWomp4L_CBiqmB7_LQP8N_puSeJDjdTqKLdwKIYaeCFOV4xWzkc2Nm-vpOYwUJsLQIawudwzfBdkJc3eYV_CF63"
    "fWjCSMynkYYMrBmqyNaM1U4rMQ-itDQZiJ_wDWFWWest5GNZY46leWIAUVNkisVHDvgabCCLtUQ3fSDvJ1xAfjBFdM"
    "MSrrkd2bGXB1HzzJ2RjCbwQZQx7aqmQ\",\"e\":\"AQAB\"},{\"kty\":\"EC\",\"kid\":\"ES256\",\"alg\":\"ES256\","
    "\"crv\""
    ":\"P-256\",\"x\":\"RGHvaJ-InPhpin22P4gN7cH2dmlUTyjSyQXGqSPlIS4\",\"y\":\"tHdowOq67tHl4PmWhtcSmlgkUX"
    "3-eGWJ13m0uFmhwSU\"},{\"kty\":\"EC\",\"kid\":\"ES384\",\"alg\":\"ES384\",\"crv\":\"P-384\",\"x\":"
    "\"AjovJ6DsooU"
    "FFOxYDEQfdnHKVXGWIOA-wU8mTCKB9FJO9ibWgBjygzLtijjDbf9O\",\"y\":\"e5HuKaVPio1efT-xwIrAv7tUDXwiqA"
    "Er1Na6YDhM-J21cMMSZ86cyGi19CLCNEAr\"},{\"kty\":\"EC\",\"kid\":\"ES512\",\"alg\":\"ES512\",\"crv\":\"P-"
    "521\""
    ",\"x\":\"AQBQRRUhFS6ZyKRp4iNfGYa6e35oO3gXVjr4u0LCwa58tAZv2sUbj7J84AX4M0dhImaymE4G0gNG8wT8MqID"
    "sot9\",\"y\":\"AeCG_SqK8iWdgzcXHVxAM3uVVhnno8YdgyCWZxN7C4Labp9HlxLNRFwpSrAqLuTs2WGs8yN2iu_QRkO"
    "HL_mpWbDy\"},{\"kty\":\"oct\",\"kid\":\"o\",\"k\":\"c2VjcmV0\"},{\"kty\":\"OKP\",\"crv\":\"Ed25519\","
    "\"kid\":\"d\","
    "\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"},{\"kty\":\"RSA\",\"kid\":\"e\",\"use\":\"enc\","
    "\"n\":"
    "\"AQAB\",\"e\":\"AQAB\"},{\"kty\":\"EC\",\"kid\":\"k\",\"crv\":\"secp256k1\",\"x\":\"AA\",\"y\":\"AA\"}]"
    "}";

static const char *const by_algorithm[] = {
    "eyJhbGciOiJSUzI1NiIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
    "3NjEwMDAwfQ.WCm8tS_tZGxFh-i1XMWYVfVYvJbTvizFEcPtitBsmhfL5qYyrRvCP1D69L3S9N5U6LAIrCtqFg_xGM"
    "i8aEoIe7t6ecZWlrBgNk1wBQl8c29IbHQgD-UT8vQBnnLPh66_dT1U-pS_m7WNZ0GaN96_Nhtecm-B73jvxXe0U7nl"
    "xhxhoo3txZn-9IyCkpPvsuVacNvMiGsoqXkx5_LA-p6J8DPFzcxXHFvoJ794qLOCRAJRYum5_xaH16vt-fM7P9qQkm"
    "XnHWy8asS7e3-w1rkk5i51L67ForcnI1nD2Hgmx6Jyp7TeRpIirg5hCdWbZDXpAFLYZQBPjStwvmIS2aj4PA",
    "eyJhbGciOiJSUzM4NCIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
    "3NjEwMDAwfQ.ZgmQ93xe40ISC0n5hW0oI3P3ICmP2zi2qwXeUXAJgABG_U8uJ0ef-evBi7kTfhWkJ2clDAEZqK7g2v"
    "H3T4CDPd_M43vk0OTv1_uxuAkfWFiYoGboXbn5oMCkpTHkBR2d2Npc1Dd2ULS2Kohc_cdRJ7TWYImpV2P-7ywNYwcF"
    "pxiqRsxwVpc167oH5SC-08Askx5lFmKOTdE9SOpBORlvRUy6EZshOYTfLA2C9rUp297wMutNEpc1AO8br2sPk3rix-"
    "oBJVwzqhQLxKTs1kgcKAYHPPKcFWX1dhh3fd3icaBYXXkKqPKtNiglYleEoc2awF7Il6_hksnQw4gYGtTK3g",
    "eyJhbGciOiJSUzUxMiIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
    "3NjEwMDAwfQ.UBRU4blAdQdT6N2Set6Atr7GGKKr3S-ntTrCAkfRg4DbNaXIrrVs4tXyGjp2t6orLQn1vSFaOfRqeq"
    "JS8-OX4AqDgTanOwlHykRRIbuO0NEsTzrPYX-beImKR-pJ-hEJYUgbSW8RDt7wiKORx88saoUCJHSrM8IXGGOuxQte"
    "3zHbSvsEdA25MtebAEIbkyo3J62I5FavgRo48VLT98f1PTBi-VqvNLmi6nrl6jig44R3EXk15PQXptCbNwir-NwFux"
    "lsULcXGFeP4hhzNMSAo1zsVhPk7v3CASXTg-hzVT7vxy4mEB42RlR9rJ2KVb30gfXZ5DO3nl-F7SyaHbc75A",
    "eyJhbGciOiJQUzI1NiIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
    "3NjEwMDAwfQ.apBs4YoFeDeOabXA1vEA5JzjnOuxKtm0POCN9Ezg41dqjAMc3gV8OIi94ieoH6ZjKFfqhFeT88qHi4"
    "e_6tAxXL3YSw0K8CphsyNHbazFxhDO93Qjq9DqWmvqIxrZv97qYe-EPjum3Y_A1EakO5eOS2oUp0Z3t4Xn2Soz-50v"
    "trS9uwsACYrL1qZWidWEojnQnEtxo6VH8xOxjpalc6L5UFn_jw3BqAr7xIWro3H_rDybw7qZ0KqVOgJQ29FxzXYMIh"
    "ZyXeuMiNNs4VOx1jmEs5PDVbGa_TnGZqLeCUMkIPPUwxlq0F1weXSznfN7JGha1HNSBKE1SXk9i3sT3I2UqA",
    "eyJhbGciOiJQUzM4NCIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
    "3NjEwMDAwfQ.sUnCX64EzbgU5-77_6ZItzwlzcyXGNYZ5kBR0URxC6l7zr3BpMgdbQj9pQ7aVSlb-djbdV5TNW271o"
    "KF1a4rm9mHCz3luKOPrdCoXg6BDtI3BtsT1xG5_yWmFoFgG0jFlSV81aimW00etjgwVuePeGRe6980FLi-rgJa7pDT"
    "1Ixd-OGZ66HAarM-_EqLq0y5J4dGnWosCJxZkh89J_mNPVtCuDJed-P5fmo34xo5CLRb1uE3I4PaFPuVOXgrMaVVwJ"
    "XpkJPlJ9fG23NG4BsaXP5H2_6QSb0LxTi5VA_R-s6sgD6Au52ln1kFCtt7ClHrNueaHaM1SIdWMbkQhmSufg",
    "eyJhbGciOiJQUzUxMiIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
    "3NjEwMDAwfQ.Zb8YIcEvUc7gloaPgEv9oc5oVOb3W6F_3Zv4fmXwALX6TCTu4-ke7MkcVIJuDNg4m2bs7qZDZVBQw4"
    "V15X4osPzAV3EmwYu2U61GtYkeESGrrvQF-e3tSv6FkPIIrY6A0XBp-LR2s3zqU6lGTOe1JEaiJQVNfAGolqlvDqlu"
    "R6mf8A6IuQT8yuQwjbdJ6_ugfwpkN1oOgXQiyR3AqWGHwMELtUbY9mIA-3K3mT6EzYCTjDJBCmetj8LnCICtm3cEPv"
    "-Jzyg-VR2pVR7Wnmv6B_h4O4DJqL_B2VZulvSiZ-oZD8ycKNj2ZBNE9_jdk8_OHcb7npGCfQE1QHcMjq7DRA",
    "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
    "oxNzk3NjEwMDAwfQ.5OUr12O_c9a_N4BR3cDvTspVTpep7QhDQKoq3ISi7umLu7w94ibzjDS3JwjajC82ZOo6wiN2h"
    "87sJcbjmdEK6Q",
    "eyJhbGciOiJFUzM4NCIsImtpZCI6IkVTMzg0In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
    "oxNzk3NjEwMDAwfQ.8GWJu3lpd6jAZsl1yZAu78OgrsSdgh7tVNEARIExhVo4kjg_gHXi69dxugvcsRpZl6hS2J5kV"
    "-yx_TEcdTyjgo11ad3UFQc4S30S-elYUr9_drZYK1OpUZZLXQo-vfUO",
    "eyJhbGciOiJFUzUxMiIsImtpZCI6IkVTNTEyIn0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
    "oxNzk3NjEwMDAwfQ.AU33pd8GFgiSN339aafZc2hywbj-mYLiPjaamemHJupr1cCNSW3qt9YkrL7KvkKH1ItEhP-QJ"
    "jy03TtU3aaYI0QLAZVwap-cdfph8Z4VqZ14m9dSLFy18Y2qrf-T7xUdf5JR28cUQcYOeOqjbBzbImpCsWyPWUc34r9"
    "q-MHWJ_HhtrhX",
};

static const struct {
    const char *what, *token;
    enum jwt_result result;
} claims[] = {
    {"no kid",
     "eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk3NjEwMDAwfQ.Ul"
     "UmGL7NyalZOV_b1-1P-Kmt2DzaLKz0VzM0w3JJDY41Y3xjLaCMDvh57j7XyQm6vehwQ52uwGzWMelzyqCSCw",
     JWT_GOOD},
    {"another kid",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6Im5ldyJ9.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxN"
     "zk3NjEwMDAwfQ.GkZ7ouVWj7nvRpZ-zqCEBSTm3OHwfQYtwdZJq1_DmLcyVvSTMVbI-xwAEaHg84M2oSHibhnMuDHE"
     "hPsIJjgrGQ",
     JWT_KEY_UNKNOWN},
    {"the kid of an RSA key",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6InIifQ.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk"
     "3NjEwMDAwfQ.nDQo5vbmsUyRycF_b8KOVNxm8nUNdmbYRD0jTh3jH4m2LpyCeHWGNsQeM37N-RVqJvzJc7k9-OEpL6"
     "OYMGgB_g",
     JWT_KEY_UNKNOWN},
    {"what must be understood",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2IiwiY3JpdCI6WyJiNjQiXSwiYjY0IjpmYWxzZX0.eyJzdWIiOiJhbG"
     "ljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk3NjEwMDAwfQ.gB6vWlBaC3iv6VJjJ-CK638MA4vSbhLOSVvsU"
     "meZo4c8qVaGX9fYegEWfm3hsC6DzIvIymiaRyH1AtSQ9A38xg",
     JWT_REFUSED},
    {"no exp",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMH0.eTfLQf"
     "L6Jlob_CBELsZdbx8XSdLaGLf0AlIlD4dh49RVQfzIU684_0FpL4Qe2q64PblgNrIRNRAsljAfJsXBJQ",
     JWT_REFUSED},
    {"no iat",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImV4cCI6MTc5NzYxMDAwMH0.vKj0rM"
     "dSIZ5_YRJYwYxHrYLbCIVLmz6Beo34araNf2Q5J6XpJCvJZkWvrIzO4GM5f_79JgBf3v4I1MY2_HLJ2Q",
     JWT_REFUSED},
    {"no sub",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJpYXQiOjE3OTc2MDAwMDAsImV4cCI6MTc5NzYxMDAwMH0.oX"
     "E4g2kla-PCclJK5ZdV1bEyiXsdH2GyDGaNPmWdDdRT9D3_vg8mpDT_cd0fjnpTFd_UIRuGxFPZCraSb3hazw",
     JWT_REFUSED},
    {"a blank sub",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiIgIiwiaWF0IjoxNzk3NjAwMDAwLCJleHAiOjE3OT"
     "c2MTAwMDB9.sXfYXbdsfnzlwAlrQF6Q2Wpgt3YYYybERdu50OUHXG0rssl7bzmP2CuIvuUcxvOThxrKwjsaPcbBfRo"
     "gAdSNOg",
     JWT_REFUSED},
    {"a sub that is a number",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOjcsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk3Nj"
     "EwMDAwfQ.JOtjjUgohAJwJ9dS5XKaxfbpIvTaN7K4ynhzlIbsVnKzUp3Dc0y8l-LMxB4WSfcNL3gkeGbBs7gh4R3yu"
     "iAjaQ",
     JWT_REFUSED},
    {"expired within the skew",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjA0OTgwfQ.CkSjRDVBv4YvmhKeBrRZh52lZsE5V5MqkKSoOfNL2RaaALFDlCISxTSbbHCEGdoxTG1ZoODuC"
     "paDCSXVZEBxXg",
     JWT_GOOD},
    {"expired",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjA0OTcwfQ.NFap4134Igs_i6UrXkTKA5VKf0l85tEzK-FcmDuOU4nWATa6ybNGZQUVqP2tscQPaOSxMYwXy"
     "pegKRQDAI4TeQ",
     JWT_REFUSED},
    {"not yet",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjEwMDAwLCJuYmYiOjE3OTc2MDUwMzF9.yuY0_ntSVJSPu-qXjHOWir5tbVQCUR7Tmz3mgU6DlKRETAChfOm"
     "ZAsRYEnGg0gl7RodjcSyvzr_GTfmsuaEDbQ",
     JWT_REFUSED},
    {"not yet, within the skew",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjEwMDAwLCJuYmYiOjE3OTc2MDUwMzB9.JINsvjd4T5qX1hqyBSi70lxWVSijMYRIQtjExXhNtZTBmR5Mafy"
     "5bE-0gOEkD38_jWpM7a_AkEs4RIYLo8bwpA",
     JWT_GOOD},
    {"exp before iat",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYxMDAwMSwiZXhwIj"
     "oxNzk3NjEwMDAwfQ.9f2E7Dt1MP3JYVVR2h07QVnE4D1OCXV_4TunpptwjD6EbMuGmC9NkdJGfVHWGpdkiPerLCBiU"
     "kOlLrroqJiZ5A",
     JWT_REFUSED},
    {"an exp beyond all times",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxZSszMDB9.vTJUKD1fDJN2M72Pdq0j-oTIO1Sm6osR9t22tYEFPFx0e3PUePKWjCYSjquzT9wUtOHacBV6veH4Ye1"
     "i7tIIwg",
     JWT_REFUSED},
    {"an exp that is text",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oiMTc5NzYxMDAwMCJ9.hBCJD170yl2ZIwhaIcemoF1udNErdemwJy6W_BmqtRBp8E8d5MF3BrAyDr75VBX6wL-lvfV"
     "kHO5_l1jM0csixQ",
     JWT_REFUSED},
    {"an audience that nobody asked for",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjEwMDAwLCJhdWQiOiJrYWZrYSJ9.t5RV_maZDp0TlkMuB2XFMYrzwWHIRGWB69_NMb4NI6TmRcbrelcTmnP"
     "H_ajjjKQ8vtdPURFAYaNsvjpl-l1ppw",
     JWT_REFUSED},
    {"two scopes",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjEwMDAwLCJzY29wZSI6WyJhIiwiYiJdfQ.4BFHhyLjmJ5PMATNnT3HkwPCqctPuTc3oy4pfGkm0Xku3pdzG"
     "ZGHlWGd-KPmyMILP_55Rj03TAjIVejOHcWF1A",
     JWT_GOOD},
    {"a scope twice",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjEwMDAwLCJzY29wZSI6WyJhIiwiIGEiXX0.H7PZc4L_-JbL4l-zyncpYnQ0RYeii8yjjOamP4ZRl7FcFtPD"
     "8tuZUyrEesYsqA9WSFRTaYX-BAnnZGcPZJYSKA",
     JWT_REFUSED},
    {"a blank scope",
     "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
     "oxNzk3NjEwMDAwLCJzY29wZSI6IiJ9._4arH16OgfHMi83rQkGupkWrV_aYwAb5sjbs-yCu5LNP8ZlvMypyaSWbCIU"
     "YvDcGLfaN3f5fZg7hr91pHsr1cQ",
     JWT_REFUSED},
};
/* aud x and kafka, iss https://id, mail bob. */
static const char with_all[] =
    "eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2In0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIj"
    "oxNzk3NjEwMDAwLCJhdWQiOlsieCIsImthZmthIl0sImlzcyI6Imh0dHBzOi8vaWQiLCJtYWlsIjoiYm9iICJ9.6nG"
    "cC8-SMqAt-UO0MyZqm6mb5Dd93r809nvgzpnosiImRe4YLZcmemnGTt9lgtgMGyKOdEyl2aADRCQ4FR32Rw";
static const char unsigned_one[] =
    "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbGljZSIsImlhdCI6MTc5NzYwMDAwMCwiZXhwIjoxNzk3NjEwMDAwLCJzY2"
    "9wZSI6WyJhIiwiYiJdfQ.";

static struct openssl crypto;
static struct jwt_rules rules;
static struct jwks *keys;
static char subject[] = "sub", scope[] = "scope";
static void setup(void)
{
    struct strbuf why;
    strbuf_init(&why);
    if (openssl_load(&crypto, &why) || (!keys && jwks_read(&crypto, slice_cstr(keys_text), &keys, &why)))
        abort();
    rules = (struct jwt_rules){
        .subject_claim = subject, .scope_claim = scope, .skew_ms = 30000};
    strbuf_fini(&why);
}
static enum jwt_result check(const char *token, const char *name)
{
    struct jwt_bearer b = {0};
    struct strbuf why;
    strbuf_init(&why);
    enum jwt_result got = jwt_check(&crypto, &rules, keys, slice_cstr(token), NOW_MS, &b, &why);
    if (got == JWT_GOOD ? why.n || strcmp(b.name, name) != 0 || b.expires_ms < NOW_MS - 30000
                        : !why.n || b.name != NULL) {
        printf("  %s: %s\n", b.name, strbuf_cstr(&why));
        test_failures++;
    }
    free(b.name);
    strbuf_fini(&why);
    return got;
}

TEST(every_algorithm)
{
    setup();
    CHECK_INT(keys->n, 4);
    for (size_t i = 0; i < NELEMS(by_algorithm); i++) CHECK_INT(check(by_algorithm[i], "alice"), JWT_GOOD);
}
TEST(an_altered_token_is_refused_wherever_it_is_altered)
{
    char copy[1000];
    setup();
    for (size_t i = 0; i < NELEMS(by_algorithm); i += 3)
        for (size_t k = 0; k < strlen(by_algorithm[i]) - 1;
             k++) { /* of the last one some bits are nobody's */
            snprintf(copy, sizeof copy, "%s", by_algorithm[i]);
            copy[k] = copy[k] == 'A' ? 'B' : 'A';
            CHECK(check(copy, "alice") != JWT_GOOD);
        }
}
TEST(what_is_claimed)
{
    setup();
    for (size_t i = 0; i < NELEMS(claims); i++) {
        enum jwt_result got = check(claims[i].token, "alice");
        if (got != claims[i].result) printf("  %s\n", claims[i].what);
        CHECK_INT(got, claims[i].result);
    }
}
TEST(audience_issuer_and_another_name_for_the_user)
{
    char kafka[] = "kafka", other[] = "other", id[] = "https://id", mail[] = "mail";
    char *one[] = {other, kafka};
    setup();
    rules.audiences = one;
    rules.audiences_n = 2;
    rules.issuer = id;
    rules.subject_claim = mail;
    CHECK_INT(check(with_all, "bob"), JWT_GOOD);
    CHECK_INT(check(by_algorithm[0], ""), JWT_REFUSED);
    rules.audiences_n = 1;
    CHECK_INT(check(with_all, ""), JWT_REFUSED);
    rules.audiences_n = 2;
    rules.issuer = kafka;
    CHECK_INT(check(with_all, ""), JWT_REFUSED);
}
TEST(unsecured_tokens_and_signed_ones_never_stand_in_for_each_other)
{
    char a[] = "a", c[] = "c";
    char *wanted[] = {a, c};
    setup();
    CHECK_INT(check(unsigned_one, ""), JWT_REFUSED);
    rules.unsecured = true;
    CHECK_INT(check(unsigned_one, "alice"), JWT_GOOD);
    CHECK_INT(check(by_algorithm[0], ""), JWT_REFUSED);
    rules.scopes = wanted;
    rules.scopes_n = 1;
    CHECK_INT(check(unsigned_one, "alice"), JWT_GOOD);
    rules.scopes_n = 2;
    CHECK_INT(check(unsigned_one, ""), JWT_SCOPE_MISSING);
}
TEST(key_sets_that_are_none)
{
    static const char *const wrong[] = {
        "",
        "[]",
        "{}",
        "{\"keys\":{}}",
        "{\"keys\":[1]}",
        "{\"keys\":[{\"kid\":\"a\"}]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"}]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"*\",\"e\":\"AQAB\"}]}",
        ("{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\","
         "\"y\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"}]}"), /* no point of the curve */
    };
    setup();
    for (size_t i = 0; i < NELEMS(wrong); i++) {
        struct strbuf why;
        struct jwks *set = NULL;
        strbuf_init(&why);
        CHECK_INT(jwks_read(&crypto, slice_cstr(wrong[i]), &set, &why), ERR_INVALID_CONFIG);
        CHECK(why.n > 0 && !set);
        strbuf_fini(&why);
    }
    jwks_put(keys);
    keys = NULL;
}

TEST(an_odd_key_of_a_set_is_passed_over)
{
    struct strbuf why, text;
    struct jwks *set = NULL;
    setup();
    int all = keys->n;
    strbuf_init(&why);
    strbuf_init(&text);
    strbuf_printf(&text, "{\"keys\":[{\"kid\":\"old\",\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"},%s",
                  strchr(keys_text, '[') + 1);
    CHECK_INT(jwks_read(&crypto, strbuf_slice(&text), &set, &why), 0);
    CHECK_INT(set->n, all);
    CHECK(strstr(strbuf_cstr(&why), "the key old is incomplete"));
    jwks_put(set);
    strbuf_fini(&why);
    strbuf_fini(&text);
}
