"""An application's models, written and read by pydantic. typed.go describes the input and output of "write" and "read"."""

import json
import sys
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from types import SimpleNamespace
from typing import Annotated, Literal
from uuid import NAMESPACE_OID, UUID, uuid5

from fhir.resources.patient import Patient
from pydantic import AwareDatetime, BaseModel, EmailStr, Field, HttpUrl, IPvAnyAddress, PastDate, PlainSerializer, model_validator


class Gender(str, Enum):
    female = "female"
    male = "male"
    other = "other"


class Address(BaseModel):
    street: str
    city: str
    zip_code: str
    country: Literal["DE", "FR", "GB"]


class Account(BaseModel):
    id: UUID
    name: str
    email: EmailStr
    date_of_birth: PastDate
    gender: Gender
    addresses: list[Address]
    balance: Decimal
    last_login_ip: IPvAnyAddress
    website: HttpUrl
    created_at: datetime
    referred_by: str | None = None


class Visitor(BaseModel):
    first_name: str
    last_name: str
    born: date
    marital_status: Literal["single", "married", "divorced"]


class Appointment(BaseModel):
    id: int
    visitor: Visitor
    day: date
    starts: time
    duration: timedelta
    status: Literal["booked", "cancelled", "done"]
    notify: list[EmailStr]
    tags: list[str]
    answers: dict[str, str]
    reason: str
    cancelled_at: datetime | None = None


# Protobuf's JSON spellings of int64, google.protobuf.Duration and google.type.Date.
Int64 = Annotated[int, Field(ge=-(2**63), lt=2**63), PlainSerializer(str)]
Duration = Annotated[str, Field(pattern=r"^-?\d{1,12}(\.\d{1,9})?s$")]


class Date(BaseModel):
    year: int
    month: int
    day: int

    @model_validator(mode="after")
    def exists(self):
        date(self.year, self.month, self.day)
        return self


class Call(BaseModel):
    callId: Int64
    userId: Int64
    displayName: str
    birthDate: Date
    duration: Duration
    startTime: AwareDatetime
    state: Literal["CALL_STATE_ANSWERED", "CALL_STATE_MISSED"]


class CloudEventHeaders(BaseModel):
    ce_specversion: Literal["1.0"]
    ce_id: UUID
    ce_source: str
    ce_type: Literal["com.example.document.shared"]
    ce_time: AwareDatetime
    ce_authid: str | None = None
    content_type: Literal["application/json"] = Field(alias="content-type")


class DocumentShared(BaseModel):
    document_id: UUID
    recipient: EmailStr
    permission: Literal["read", "write"]


class Subscriber(BaseModel):
    email: EmailStr
    language: Literal["de", "en", "fr"]
    confirmed: bool
    subscribed_on: date


class TextMessage(BaseModel):
    to: str
    text: str
    segments: int
    sent_at: datetime


class Profile(BaseModel):
    id: str
    display_name: str
    avatar_url: HttpUrl
    role: Literal["admin", "member", "guest"]


MODELS = {"accounts": Account, "appointments": Appointment, "calls": Call, "cloud-events": DocumentShared, "patients": Patient,
          "subscribers": Subscriber, "text-messages": TextMessage, "profiles": Profile}


def patient(i, p):
    address = {"use": "home", "type": "both", "line": [f"{p.street} {i + 1}"], "city": p.city, "postalCode": str(3000 + 7 * i),
               "period": {"start": f"{2003 + i % 20}-04-09"}}
    phone = {"system": "phone", "value": p.phone, "use": ("home", "work", "mobile")[i % 3], "rank": 1}
    return Patient.model_validate({
        "id": f"pat-{4000 + i}", "active": True, "gender": ("female", "male", "other")[i % 3], "birthDate": p.born, "address": [address],
        "text": {"status": "generated", "div": f'<div xmlns="http://www.w3.org/1999/xhtml"><p>{p.given} <b>{p.family}</b>, {p.born}</p></div>'},
        "extension": [{"url": "http://hl7.org/fhir/StructureDefinition/patient-birthPlace", "valueAddress": {"city": p.city}}],
        "identifier": [{"use": "usual", "system": "urn:oid:2.999.1.2", "value": f"MRN-{p.login}",
                        "type": {"coding": [{"system": "http://terminology.hl7.org/CodeSystem/v2-0203", "code": "MR"}]}}],
        "name": [{"use": "official", "family": p.family, "given": [p.given]},
                 {"use": "maiden", "family": p.family + "er", "given": [p.given], "period": {"end": str(2002 + i % 20)}}],
        "telecom": [phone, {"system": "email", "value": p.email}],
        "contact": [{"name": {"family": p.family}, "telecom": [phone], "address": address, "gender": ("male", "female")[i % 2]}],
    })


def write(i, p):
    def send(topic, key, model, headers=None):
        print(json.dumps({"topic": topic, "key": str(key), "value": model.model_dump_json(), "headers": headers or {}}))

    name, uid, born = f"{p.given} {p.family}", uuid5(NAMESPACE_OID, str(i)), date.fromisoformat(p.born)
    at = datetime(2025, 3, 4, 5, 6, 7, 123456, UTC) + timedelta(seconds=100_003 * i)
    address = Address(street=f"{p.street} {i + 1}", city=p.city, zip_code=str(10115 + 131 * i), country=("DE", "FR", "GB")[i % 3])
    send("accounts", uid, Account(
        id=uid, name=name, email=p.email, date_of_birth=born, gender=list(Gender)[i % 3], addresses=[address], balance=Decimal(1999 + 317 * i) / 100,
        last_login_ip=p.ip, website=f"https://{p.login}.example.org/about", created_at=at, referred_by=None if i % 2 else p.login))
    send("appointments", 9000 + i, Appointment(
        id=9000 + i, visitor=Visitor(first_name=p.given, last_name=p.family, born=born, marital_status=("single", "married", "divorced")[i % 3]),
        day=at.date(), starts=time(8 + i % 9, 15), duration=timedelta(minutes=15 + i), status=("booked", "cancelled", "done")[i % 3],
        notify=[p.email], tags=["new", p.login], answers={"call back": p.phone, p.login: "yes"}, reason=f"{p.given} asked for a second opinion",
        cancelled_at=at if i % 3 == 1 else None))
    send("calls", 2**60 + i, Call(
        callId=2**60 + i, userId=2**53 + 977 * i, displayName=name, birthDate=Date(year=born.year, month=born.month, day=born.day),
        duration=f"{3 + i}.5s", startTime=at, state=("CALL_STATE_ANSWERED", "CALL_STATE_MISSED")[i % 2]))
    event = CloudEventHeaders(ce_specversion="1.0", ce_id=uid, ce_source="/documents", ce_type="com.example.document.shared", ce_time=at,
                              ce_authid=p.login, **{"content-type": "application/json"})
    send("cloud-events", uid, DocumentShared(document_id=uid, recipient=p.email, permission=("read", "write")[i % 2]),
         event.model_dump(mode="json", by_alias=True))
    send("patients", f"pat-{4000 + i}", patient(i, p))
    send("subscribers", p.email, Subscriber(email=p.email, language=("de", "en", "fr")[i % 3], confirmed=i % 4 > 0, subscribed_on=at.date()))
    digits = "".join(filter(str.isdigit, p.phone))
    send("text-messages", digits, TextMessage(to=digits, text=f"Hello {p.given}, your parcel is on its way", segments=1, sent_at=at))
    send("profiles", p.login, Profile(id=p.login, display_name=name, avatar_url=f"https://cdn.example.org/{p.login}.png",
                                      role=("admin", "member", "guest")[i % 3]))


def check_codes(model):
    """fhir.resources lists the members of FHIR's enums, but leaves it to the application to check them."""
    for name, field in type(model).model_fields.items():
        value, members = getattr(model, name), (field.json_schema_extra or {}).get("enum_values")
        for v in value if isinstance(value, list) else [value]:
            if isinstance(v, BaseModel):
                check_codes(v)
            elif v is not None and members and "+" not in members and v not in members:
                raise ValueError(f"{type(model).__name__}.{name}: {v!r} is not one of {members}")


def read(record):
    try:
        model = MODELS[record.topic].model_validate_json(record.value)
        if record.topic == "cloud-events":
            CloudEventHeaders.model_validate(record.headers)
        if record.topic == "patients":
            check_codes(model)
        return {"class": type(model).__name__}
    except ValueError as e:
        return {"error": "\n".join(line for line in str(e).splitlines() if "errors.pydantic.dev" not in line)}


for i, line in enumerate(sys.stdin):
    if sys.argv[1] == "write":
        write(i, SimpleNamespace(**json.loads(line)))
    else:
        print(json.dumps(read(SimpleNamespace(**json.loads(line)))))
